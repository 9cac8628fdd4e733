//go:build tools

// Package tools pins kube-proxy, at the version of ../kubernetes.
package tools

import _ "k8s.io/kubernetes/cmd/kube-proxy"
