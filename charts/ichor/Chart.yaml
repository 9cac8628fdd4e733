apiVersion: v2
name: ichor
description: Rotates every CA and key of running Talos Linux clusters
type: application
version: 0.17.0
appVersion: 0.17.0
kubeVersion: ">=1.29.0-0"
keywords: [talos, pki, certificates, encryption, rotation]
