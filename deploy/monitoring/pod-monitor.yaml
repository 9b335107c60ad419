# For the Prometheus Operator; apply it in the namespace of the servers. It also scrapes pods that
# are not ready. Add the labels that the podMonitorSelector of your Prometheus requires.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: zkl
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      app.kubernetes.io/name: zkl
  podMetricsEndpoints:
    - port: admin
      interval: 15s
