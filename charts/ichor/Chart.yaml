apiVersion: v2
name: ichor
description: Rotates every CA and key of running Talos Linux clusters
type: application
version: 0.16.1
appVersion: 0.16.1
kubeVersion: ">=1.29.0-0"
keywords: [talos, pki, certificates, encryption, rotation]
