# A control plane patch for busy clusters (Talos 1.14). After SIGTERM, kube-apiserver leaves the kubernetes Service
# and goes on serving for five seconds, so that kube-proxy can follow. It then closes its watches.
# Before Talos 1.14, or with a single-document config, put the two flags in cluster.apiServer.extraArgs.
#
#   talosctl -n NODE patch machineconfig --patch @graceful-api-server.yaml
#
# This restarts kube-apiserver, so patch one control plane at a time, and not during a rotation.
apiVersion: v1alpha1
kind: KubeAPIServerConfig
extraArgs:
  shutdown-delay-duration: 5s
  shutdown-watch-termination-grace-period: 2s
