# Prometheus in the shape that kube-prometheus-stack gives it: a StatefulSet of the operator, with an init container, a
# second container and its database in an emptyDir. It also has a sidecar that is declared as an init container. Both
# sidecars read ca.crt and their token only once. The rest is in real-applications.yaml.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  namespace: apps
  name: prometheus-main
  ownerReferences:
    - apiVersion: monitoring.coreos.com/v1
      kind: Prometheus
      name: main
      uid: 3f0c1a52-6d0e-4a57-9b1c-7e2d8f4a6c10
      controller: true
spec:
  serviceName: prometheus-operated
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: prometheus }
  template:
    metadata:
      labels: { app.kubernetes.io/name: prometheus }
    spec:
      serviceAccountName: prometheus
      hostNetwork: true
      terminationGracePeriodSeconds: 600
      initContainers:
        - name: init-config
          image: busybox:1
          command: [cp, /config/prometheus.yml, /config-out]
          volumeMounts:
            - { name: config, mountPath: /config }
            - { name: config-out, mountPath: /config-out }
        - { name: sidecar, image: "ichor/client:1", args: ["9194", cache, 3s], restartPolicy: Always }
      containers:
        - name: prometheus
          image: prometheus/prometheus:1
          args: [--config.file=/config-out/prometheus.yml, --storage.tsdb.path=/prometheus]
          readinessProbe: { httpGet: { path: /-/ready, port: 9090 }, periodSeconds: 5, timeoutSeconds: 3 }
          volumeMounts:
            - { name: config-out, mountPath: /config-out }
            - { name: prometheus-main-db, mountPath: /prometheus }
        - { name: second, image: "ichor/client:1", args: ["9193", cache, 3s] }
      volumes:
        - { name: config, configMap: { name: prometheus } }
        - { name: config-out, emptyDir: { medium: Memory } }
        - { name: prometheus-main-db, emptyDir: {} }
