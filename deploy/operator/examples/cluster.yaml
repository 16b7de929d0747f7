# Three nodes that are both brokers and controllers, and one Connect worker.
apiVersion: kafka.moldau.io/v1
kind: KafkaCluster
metadata:
  name: demo
spec:
  image: moldau:VERSION
  pools:
    - name: main
      replicas: 3
      roles: [broker, controller]
      storage: {size: 10Gi}
  config:
    auto.create.topics.enable: false
  scaling:
    throttle: 50Mi
  superUsers: [admin]
  connect:
    replicas: 1
    config:
      moldau.connector.paths: /tmp
