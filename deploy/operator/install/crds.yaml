# Generated from the Go types by `make operator-docs`. Do not edit.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kafkaclusters.kafka.moldau.io
spec:
  group: kafka.moldau.io
  names:
    categories:
    - moldau
    kind: KafkaCluster
    listKind: KafkaClusterList
    plural: kafkaclusters
    singular: kafkacluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.readyNodes
      name: Nodes
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              allowDowntime:
                description: allowDowntime permits restarts that can never be safe,
                  because a partition or the quorum has too few replicas.
                type: boolean
              balancer:
                description: balancer runs the balancer.
                properties:
                  allowFrom:
                    description: allowFrom lists the sources that the network policy
                      admits instead of networkPolicy.clients.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  config:
                    description: config holds the properties of the service.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    description: image is the image of the instances. The default
                      is the image of the cluster.
                    type: string
                  pod:
                    description: pod customizes the pods.
                    properties:
                      affinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      annotations:
                        additionalProperties:
                          type: string
                        type: object
                      automountServiceAccountToken:
                        description: automountServiceAccountToken mounts the token
                          that Vault's Kubernetes login and Vault's injector need.
                          The default is false.
                        type: boolean
                      env:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      envFrom:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      initContainers:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      labels:
                        additionalProperties:
                          type: string
                        type: object
                      nodeSelector:
                        additionalProperties:
                          type: string
                        type: object
                      priorityClassName:
                        type: string
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      securityContext:
                        description: securityContext replaces the default, which runs
                          the pod as user and group 1000.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccountName:
                        type: string
                      sidecars:
                        description: sidecars are additional containers.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      tolerations:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      topologySpreadConstraints:
                        description: topologySpreadConstraints replace the default,
                          which prefers different racks and hosts. A constraint without
                          a labelSelector selects the pods of its pool or service.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumeMounts:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumes:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                    type: object
                  replicas:
                    description: replicas is the number of instances. The default
                      is 1.
                    format: int32
                    minimum: 1
                    type: integer
                type: object
              config:
                description: config holds broker properties. Cluster-wide dynamic
                  properties change without a restart.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              connect:
                description: connect runs Connect workers, which KafkaConnector resources
                  require.
                properties:
                  allowFrom:
                    description: allowFrom lists the sources that the network policy
                      admits instead of networkPolicy.clients.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  config:
                    description: config holds the properties of the service.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    description: image is the image of the instances. The default
                      is the image of the cluster.
                    type: string
                  pod:
                    description: pod customizes the pods.
                    properties:
                      affinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      annotations:
                        additionalProperties:
                          type: string
                        type: object
                      automountServiceAccountToken:
                        description: automountServiceAccountToken mounts the token
                          that Vault's Kubernetes login and Vault's injector need.
                          The default is false.
                        type: boolean
                      env:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      envFrom:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      initContainers:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      labels:
                        additionalProperties:
                          type: string
                        type: object
                      nodeSelector:
                        additionalProperties:
                          type: string
                        type: object
                      priorityClassName:
                        type: string
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      securityContext:
                        description: securityContext replaces the default, which runs
                          the pod as user and group 1000.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccountName:
                        type: string
                      sidecars:
                        description: sidecars are additional containers.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      tolerations:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      topologySpreadConstraints:
                        description: topologySpreadConstraints replace the default,
                          which prefers different racks and hosts. A constraint without
                          a labelSelector selects the pods of its pool or service.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumeMounts:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumes:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                    type: object
                  replicas:
                    description: replicas is the number of instances. The default
                      is 1.
                    format: int32
                    minimum: 1
                    type: integer
                type: object
              console:
                description: console runs the web console.
                properties:
                  allowFrom:
                    description: allowFrom lists the sources that the network policy
                      admits instead of networkPolicy.clients.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  config:
                    description: config holds the properties of the service.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    description: image is the image of the instances. The default
                      is the image of the cluster.
                    type: string
                  pod:
                    description: pod customizes the pods.
                    properties:
                      affinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      annotations:
                        additionalProperties:
                          type: string
                        type: object
                      automountServiceAccountToken:
                        description: automountServiceAccountToken mounts the token
                          that Vault's Kubernetes login and Vault's injector need.
                          The default is false.
                        type: boolean
                      env:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      envFrom:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      initContainers:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      labels:
                        additionalProperties:
                          type: string
                        type: object
                      nodeSelector:
                        additionalProperties:
                          type: string
                        type: object
                      priorityClassName:
                        type: string
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      securityContext:
                        description: securityContext replaces the default, which runs
                          the pod as user and group 1000.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccountName:
                        type: string
                      sidecars:
                        description: sidecars are additional containers.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      tolerations:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      topologySpreadConstraints:
                        description: topologySpreadConstraints replace the default,
                          which prefers different racks and hosts. A constraint without
                          a labelSelector selects the pods of its pool or service.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumeMounts:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumes:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                    type: object
                  replicas:
                    description: replicas is the number of instances. The default
                      is 1.
                    format: int32
                    minimum: 1
                    type: integer
                type: object
              deletionPolicy:
                description: deletionPolicy set to Delete deletes the volume claims
                  of removed nodes, and all claims and credentials together with the
                  cluster. The default is Retain.
                enum:
                - Retain
                - Delete
                type: string
              finalizeLevel:
                description: finalizeLevel is the cluster level to finalize when all
                  pods are up to date. Older images cannot run afterwards.
                format: int32
                maximum: 32767
                minimum: 0
                type: integer
              image:
                description: image is the Moldau container image. Changing it starts
                  a rolling upgrade.
                minLength: 1
                type: string
              imagePullSecrets:
                description: imagePullSecrets are the Secrets that give access to
                  the image.
                items:
                  properties:
                    name:
                      type: string
                  required:
                  - name
                  type: object
                type: array
              listeners:
                description: listeners are opened in addition to the SCRAM listener
                  on port 9092.
                items:
                  properties:
                    allowFrom:
                      description: allowFrom lists the sources that the network policy
                        admits. The default is any source for nodeport and loadbalancer,
                        and otherwise networkPolicy.clients.
                      items:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      type: array
                    authentication:
                      description: authentication selects how clients authenticate.
                        The default is SCRAM.
                      properties:
                        audience:
                          description: audience is the audience that tokens must have.
                          type: string
                        clientCASecretName:
                          description: clientCASecretName names a Secret whose ca.crt
                            verifies client certificates. Without it, the listener
                            accepts the certificates of KafkaUsers.
                          type: string
                        issuer:
                          description: issuer is the URL of the OpenID Connect provider.
                          type: string
                        type:
                          enum:
                          - scram-sha-512
                          - tls
                          - oauth
                          type: string
                      required:
                      - type
                      type: object
                    bootstrap:
                      description: bootstrap customizes the Service that reaches any
                        ready broker.
                      properties:
                        annotations:
                          additionalProperties:
                            type: string
                          type: object
                        host:
                          description: host is the host name or IP address that clients
                            use. The default is the address of the load balancer,
                            of the Kubernetes node or of the Service.
                          type: string
                        loadBalancerIP:
                          type: string
                        nodePort:
                          description: nodePort is the port on the Kubernetes nodes.
                            By default, Kubernetes chooses it.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                        port:
                          description: port is the port that clients use, and the
                            port of the Service.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                      type: object
                    brokers:
                      additionalProperties:
                        properties:
                          annotations:
                            additionalProperties:
                              type: string
                            type: object
                          host:
                            description: host is the host name or IP address that
                              clients use. The default is the address of the load
                              balancer, of the Kubernetes node or of the Service.
                            type: string
                          loadBalancerIP:
                            type: string
                          nodePort:
                            description: nodePort is the port on the Kubernetes nodes.
                              By default, Kubernetes chooses it.
                            format: int32
                            maximum: 65535
                            minimum: 1
                            type: integer
                          port:
                            description: port is the port that clients use, and the
                              port of the Service.
                            format: int32
                            maximum: 65535
                            minimum: 1
                            type: integer
                        type: object
                      description: brokers customizes the Services of single brokers,
                        by node ID.
                      type: object
                    config:
                      description: config holds OAuth, TLS and connection properties,
                        without the prefix listener.name.NAME.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    domain:
                      description: domain gives each Service the host name SERVICE.DOMAIN,
                        and an annotation for ExternalDNS.
                      type: string
                    name:
                      description: name is a part of the names of the listener's Services.
                      pattern: ^[a-z][a-z0-9]{0,10}$
                      type: string
                    port:
                      description: port is the port of the pods and of the Services.
                      format: int32
                      maximum: 65535
                      minimum: 1024
                      type: integer
                    service:
                      description: service customizes all Services of the listener.
                      properties:
                        annotations:
                          additionalProperties:
                            type: string
                          type: object
                        externalTrafficPolicy:
                          enum:
                          - Cluster
                          - Local
                          type: string
                        labels:
                          additionalProperties:
                            type: string
                          type: object
                        loadBalancerClass:
                          type: string
                        loadBalancerSourceRanges:
                          items:
                            type: string
                          type: array
                      type: object
                    tlsSecretName:
                      description: tlsSecretName names a Secret with tls.crt and tls.key.
                        Without it, the cluster's CA issues the certificate.
                      type: string
                    type:
                      description: type selects the Service that each broker gets.
                        An internal listener uses the DNS names of the pods instead.
                      enum:
                      - internal
                      - cluster-ip
                      - nodeport
                      - loadbalancer
                      type: string
                  required:
                  - name
                  - port
                  - type
                  type: object
                maxItems: 16
                type: array
              mirror:
                description: mirror copies the cluster that source.bootstrap.servers
                  names into this cluster.
                properties:
                  allowFrom:
                    description: allowFrom lists the sources that the network policy
                      admits instead of networkPolicy.clients.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  config:
                    description: config holds the properties of the service.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    description: image is the image of the instances. The default
                      is the image of the cluster.
                    type: string
                  pod:
                    description: pod customizes the pods.
                    properties:
                      affinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      annotations:
                        additionalProperties:
                          type: string
                        type: object
                      automountServiceAccountToken:
                        description: automountServiceAccountToken mounts the token
                          that Vault's Kubernetes login and Vault's injector need.
                          The default is false.
                        type: boolean
                      env:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      envFrom:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      initContainers:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      labels:
                        additionalProperties:
                          type: string
                        type: object
                      nodeSelector:
                        additionalProperties:
                          type: string
                        type: object
                      priorityClassName:
                        type: string
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      securityContext:
                        description: securityContext replaces the default, which runs
                          the pod as user and group 1000.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccountName:
                        type: string
                      sidecars:
                        description: sidecars are additional containers.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      tolerations:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      topologySpreadConstraints:
                        description: topologySpreadConstraints replace the default,
                          which prefers different racks and hosts. A constraint without
                          a labelSelector selects the pods of its pool or service.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumeMounts:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumes:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                    type: object
                  replicas:
                    description: replicas is the number of instances. The default
                      is 1.
                    format: int32
                    minimum: 1
                    type: integer
                type: object
              monitoring:
                description: monitoring creates PodMonitors and alerts for the Prometheus
                  operator.
                properties:
                  alerts:
                    description: alerts set to false omits the PrometheusRule.
                    type: boolean
                  interval:
                    description: interval is the time between two scrapes. The default
                      is 30s.
                    pattern: ^[1-9][0-9]*[smh]$
                    type: string
                  labels:
                    additionalProperties:
                      type: string
                    description: labels are the labels by which Prometheus selects
                      monitors and rules.
                    type: object
                type: object
              networkPolicy:
                description: networkPolicy creates policies that restrict the connections
                  to the pods.
                properties:
                  clients:
                    description: clients may connect to port 9092 and to the services.
                      The default is all pods of the namespace.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  metrics:
                    description: metrics lists the sources that may connect to port
                      9644 and to the services.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                type: object
              pools:
                description: pools are the groups of nodes that share their roles
                  and their pod settings.
                items:
                  properties:
                    config:
                      description: config holds broker properties for this pool. A
                        change restarts the pool's nodes.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    firstNodeId:
                      description: firstNodeId is the ID of the first node. The default
                        is 1. Pools must not overlap.
                      format: int32
                      maximum: 1000000
                      minimum: 0
                      type: integer
                    name:
                      description: name is the value of the pods' label kafka.moldau.io/pool.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    pod:
                      description: pod customizes the pods.
                      properties:
                        affinity:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        annotations:
                          additionalProperties:
                            type: string
                          type: object
                        automountServiceAccountToken:
                          description: automountServiceAccountToken mounts the token
                            that Vault's Kubernetes login and Vault's injector need.
                            The default is false.
                          type: boolean
                        env:
                          items:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        envFrom:
                          items:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        initContainers:
                          items:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        labels:
                          additionalProperties:
                            type: string
                          type: object
                        nodeSelector:
                          additionalProperties:
                            type: string
                          type: object
                        priorityClassName:
                          type: string
                        resources:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        securityContext:
                          description: securityContext replaces the default, which
                            runs the pod as user and group 1000.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        serviceAccountName:
                          type: string
                        sidecars:
                          description: sidecars are additional containers.
                          items:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        tolerations:
                          items:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        topologySpreadConstraints:
                          description: topologySpreadConstraints replace the default,
                            which prefers different racks and hosts. A constraint
                            without a labelSelector selects the pods of its pool or
                            service.
                          items:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        volumeMounts:
                          items:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                        volumes:
                          items:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          type: array
                      type: object
                    replicas:
                      description: replicas is the number of nodes. A scale-down removes
                        the nodes with the highest IDs.
                      format: int32
                      maximum: 1000
                      minimum: 0
                      type: integer
                    roles:
                      description: roles are the process roles of the nodes.
                      items:
                        enum:
                        - broker
                        - controller
                        type: string
                      minItems: 1
                      type: array
                    storage:
                      description: storage describes the volume of each node.
                      properties:
                        class:
                          description: class is the storage class of new claims.
                          type: string
                        size:
                          description: size is the requested capacity. It can grow
                            if the storage class allows expansion.
                          pattern: ^[0-9]+(\.[0-9]+)?([KMGTP]i|[kMGTP])?$
                          x-kubernetes-int-or-string: true
                      required:
                      - size
                      type: object
                  required:
                  - name
                  - replicas
                  - roles
                  - storage
                  type: object
                minItems: 1
                type: array
              rackLabel:
                description: rackLabel is the label of a Kubernetes node that becomes
                  broker.rack. The default is topology.kubernetes.io/zone.
                type: string
              registry:
                description: registry runs Schema Registry, which the brokers also
                  use for schema validation.
                properties:
                  allowFrom:
                    description: allowFrom lists the sources that the network policy
                      admits instead of networkPolicy.clients.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  config:
                    description: config holds the properties of the service.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    description: image is the image of the instances. The default
                      is the image of the cluster.
                    type: string
                  pod:
                    description: pod customizes the pods.
                    properties:
                      affinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      annotations:
                        additionalProperties:
                          type: string
                        type: object
                      automountServiceAccountToken:
                        description: automountServiceAccountToken mounts the token
                          that Vault's Kubernetes login and Vault's injector need.
                          The default is false.
                        type: boolean
                      env:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      envFrom:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      initContainers:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      labels:
                        additionalProperties:
                          type: string
                        type: object
                      nodeSelector:
                        additionalProperties:
                          type: string
                        type: object
                      priorityClassName:
                        type: string
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      securityContext:
                        description: securityContext replaces the default, which runs
                          the pod as user and group 1000.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccountName:
                        type: string
                      sidecars:
                        description: sidecars are additional containers.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      tolerations:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      topologySpreadConstraints:
                        description: topologySpreadConstraints replace the default,
                          which prefers different racks and hosts. A constraint without
                          a labelSelector selects the pods of its pool or service.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumeMounts:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumes:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                    type: object
                  replicas:
                    description: replicas is the number of instances. The default
                      is 1.
                    format: int32
                    minimum: 1
                    type: integer
                type: object
              rest:
                description: rest runs the REST Proxy.
                properties:
                  allowFrom:
                    description: allowFrom lists the sources that the network policy
                      admits instead of networkPolicy.clients.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  config:
                    description: config holds the properties of the service.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    description: image is the image of the instances. The default
                      is the image of the cluster.
                    type: string
                  pod:
                    description: pod customizes the pods.
                    properties:
                      affinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      annotations:
                        additionalProperties:
                          type: string
                        type: object
                      automountServiceAccountToken:
                        description: automountServiceAccountToken mounts the token
                          that Vault's Kubernetes login and Vault's injector need.
                          The default is false.
                        type: boolean
                      env:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      envFrom:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      initContainers:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      labels:
                        additionalProperties:
                          type: string
                        type: object
                      nodeSelector:
                        additionalProperties:
                          type: string
                        type: object
                      priorityClassName:
                        type: string
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      securityContext:
                        description: securityContext replaces the default, which runs
                          the pod as user and group 1000.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccountName:
                        type: string
                      sidecars:
                        description: sidecars are additional containers.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      tolerations:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      topologySpreadConstraints:
                        description: topologySpreadConstraints replace the default,
                          which prefers different racks and hosts. A constraint without
                          a labelSelector selects the pods of its pool or service.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumeMounts:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumes:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                    type: object
                  replicas:
                    description: replicas is the number of instances. The default
                      is 1.
                    format: int32
                    minimum: 1
                    type: integer
                type: object
              scaling:
                description: scaling controls the replica moves of a scale-up or a
                  scale-down.
                properties:
                  diskLimitPercent:
                    description: diskLimitPercent is the part of its volume beyond
                      which a broker receives no replicas. The default is 80.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                  rebalance:
                    description: rebalance set to false leaves new brokers empty.
                    type: boolean
                  throttle:
                    description: throttle is the number of bytes per second at which
                      each broker copies replicas. The default is 50Mi, and 0 is unlimited.
                    pattern: ^[0-9]+(\.[0-9]+)?([KMGTP]i|[kMGTP])?$
                    x-kubernetes-int-or-string: true
                type: object
              sql:
                description: sql runs SQL servers.
                properties:
                  allowFrom:
                    description: allowFrom lists the sources that the network policy
                      admits instead of networkPolicy.clients.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  config:
                    description: config holds the properties of the service.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  image:
                    description: image is the image of the instances. The default
                      is the image of the cluster.
                    type: string
                  pod:
                    description: pod customizes the pods.
                    properties:
                      affinity:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      annotations:
                        additionalProperties:
                          type: string
                        type: object
                      automountServiceAccountToken:
                        description: automountServiceAccountToken mounts the token
                          that Vault's Kubernetes login and Vault's injector need.
                          The default is false.
                        type: boolean
                      env:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      envFrom:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      initContainers:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      labels:
                        additionalProperties:
                          type: string
                        type: object
                      nodeSelector:
                        additionalProperties:
                          type: string
                        type: object
                      priorityClassName:
                        type: string
                      resources:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      securityContext:
                        description: securityContext replaces the default, which runs
                          the pod as user and group 1000.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      serviceAccountName:
                        type: string
                      sidecars:
                        description: sidecars are additional containers.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      tolerations:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      topologySpreadConstraints:
                        description: topologySpreadConstraints replace the default,
                          which prefers different racks and hosts. A constraint without
                          a labelSelector selects the pods of its pool or service.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumeMounts:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                      volumes:
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        type: array
                    type: object
                  replicas:
                    description: replicas is the number of instances. The default
                      is 1.
                    format: int32
                    minimum: 1
                    type: integer
                type: object
              superUsers:
                description: superUsers are the names of the users that need no ACLs.
                  Group:NAME names a group of OAuth users.
                items:
                  type: string
                type: array
              tls:
                description: tls selects the certificate of the nodes.
                properties:
                  caOverlapHours:
                    description: caOverlapHours is the time that clients have to trust
                      a new generated CA before it signs. The default is 720.
                    format: int32
                    maximum: 8760
                    minimum: 0
                    type: integer
                  secretName:
                    description: secretName names a Secret with tls.crt, tls.key and
                      ca.crt. Without it, the operator generates a CA.
                    type: string
                type: object
            required:
            - image
            - pools
            type: object
          status:
            properties:
              acceptedSpec:
                description: acceptedSpec is the latest valid spec. It stays in effect
                  while the spec is invalid.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              bootstrapServers:
                description: bootstrapServers is the address for clients in the Kubernetes
                  cluster.
                type: string
              certificate:
                description: certificate describes the latest certificate that all
                  nodes have loaded.
                properties:
                  notAfter:
                    format: date-time
                    type: string
                  sha256:
                    type: string
                required:
                - sha256
                - notAfter
                type: object
              clusterId:
                description: clusterId is set when the cluster has bootstrapped.
                type: string
              conditions:
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    observedGeneration:
                      format: int64
                      type: integer
                    reason:
                      type: string
                    status:
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  - message
                  type: object
                type: array
              dynamicConfig:
                description: dynamicConfig lists the dynamic properties that the operator
                  has set, and resets when they leave the spec.
                items:
                  type: string
                type: array
              level:
                description: level is the cluster level.
                format: int32
                type: integer
              listeners:
                description: listeners holds the addresses of the additional listeners.
                items:
                  properties:
                    bootstrapServers:
                      description: bootstrapServers is the value of bootstrap.servers
                        for the listener's clients.
                      type: string
                    name:
                      type: string
                  required:
                  - name
                  type: object
                type: array
              nodes:
                items:
                  properties:
                    id:
                      format: int32
                      type: integer
                    outdated:
                      description: outdated means that the pod must restart.
                      type: boolean
                    pod:
                      description: pod is the state of the pod.
                      type: string
                    pool:
                      type: string
                    roles:
                      description: roles are the roles that the node holds. They differ
                        from the pool's roles while the node is leaving.
                      type: string
                    settled:
                      description: settled means that the broker has received its
                        share of the replicas.
                      type: boolean
                  required:
                  - id
                  type: object
                type: array
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  the conditions describe.
                format: int64
                type: integer
              pendingLevel:
                description: pendingLevel is a higher level that the image supports.
                  Set finalizeLevel to it to complete the upgrade.
                format: int32
                type: integer
              readyNodes:
                description: readyNodes is the number of ready pods and the number
                  of wanted nodes, as in 3/3.
                type: string
              services:
                additionalProperties:
                  type: string
                description: services holds the URL of each service.
                type: object
              voters:
                description: voters lists the members of the metadata quorum.
                items:
                  format: int32
                  type: integer
                type: array
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name must have at most 40 lower-case letters, digits and hyphens,
            and start with a letter
          rule: self.metadata.name.matches('^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$')
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kafkatopics.kafka.moldau.io
spec:
  group: kafka.moldau.io
  names:
    categories:
    - moldau
    kind: KafkaTopic
    listKind: KafkaTopicList
    plural: kafkatopics
    singular: kafkatopic
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.cluster
      name: Cluster
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              config:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              partitions:
                description: partitions and Replicas are optional. A new topic gets
                  the cluster's default, and an existing topic keeps its value.
                format: int32
                type: integer
              replicas:
                format: int32
                type: integer
              topicName:
                description: topicName is the name of the topic. The default is the
                  name of the resource.
                type: string
            type: object
          status:
            properties:
              cluster:
                description: cluster is the KafkaCluster that has the object.
                type: string
              clusterID:
                description: clusterID is the ID that the cluster had at the last
                  pass.
                type: string
              conditions:
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    observedGeneration:
                      format: int64
                      type: integer
                    reason:
                      type: string
                    status:
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  - message
                  type: object
                type: array
              name:
                description: name is the name of the topic, user or connector in the
                  cluster.
                type: string
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  the conditions describe.
                format: int64
                type: integer
              secret:
                description: secret is the Secret with the generated password or certificate
                  of a user.
                type: string
              secretVersions:
                description: secretVersions identifies the versions of the Secrets
                  whose values the cluster has.
                type: string
              topicID:
                description: topicID is the ID of the topic that a KafkaTopic manages.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kafkausers.kafka.moldau.io
spec:
  group: kafka.moldau.io
  names:
    categories:
    - moldau
    kind: KafkaUser
    listKind: KafkaUserList
    plural: kafkausers
    singular: kafkauser
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.cluster
      name: Cluster
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              authentication:
                properties:
                  iterations:
                    format: int32
                    type: integer
                  password:
                    description: password is the SCRAM password. Without it, a new
                      user gets a generated password.
                    properties:
                      valueFrom:
                        properties:
                          env:
                            type: string
                          file:
                            type: string
                          optional:
                            description: optional keeps the value in the cluster if
                              the source does not exist.
                            type: boolean
                          secretKeyRef:
                            properties:
                              key:
                                type: string
                              name:
                                type: string
                              optional:
                                type: boolean
                            required:
                            - name
                            - key
                            type: object
                        type: object
                    required:
                    - valueFrom
                    type: object
                  renewalDays:
                    format: int32
                    type: integer
                  type:
                    type: string
                  validityDays:
                    description: validityDays and RenewalDays apply to the certificates
                      that the operator issues.
                    format: int32
                    type: integer
                required:
                - type
                type: object
              authorization:
                properties:
                  acls:
                    items:
                      properties:
                        host:
                          type: string
                        operation:
                          type: string
                        operations:
                          items:
                            type: string
                          type: array
                        resource:
                          properties:
                            name:
                              type: string
                            patternType:
                              type: string
                            type:
                              type: string
                          required:
                          - type
                          type: object
                        type:
                          type: string
                      required:
                      - resource
                      type: object
                    type: array
                  type:
                    type: string
                required:
                - type
                - acls
                type: object
              quotas:
                properties:
                  connectionCreationRate:
                    type: number
                  consumerByteRate:
                    type: number
                  controllerMutationRate:
                    type: number
                  producerByteRate:
                    type: number
                  requestPercentage:
                    type: number
                type: object
              template:
                properties:
                  secret:
                    properties:
                      metadata:
                        properties:
                          annotations:
                            additionalProperties:
                              type: string
                            type: object
                          labels:
                            additionalProperties:
                              type: string
                            type: object
                        type: object
                    type: object
                type: object
              userName:
                description: userName is the name of the user. The default is the
                  name of the resource.
                type: string
            type: object
          status:
            properties:
              cluster:
                description: cluster is the KafkaCluster that has the object.
                type: string
              clusterID:
                description: clusterID is the ID that the cluster had at the last
                  pass.
                type: string
              conditions:
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    observedGeneration:
                      format: int64
                      type: integer
                    reason:
                      type: string
                    status:
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  - message
                  type: object
                type: array
              name:
                description: name is the name of the topic, user or connector in the
                  cluster.
                type: string
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  the conditions describe.
                format: int64
                type: integer
              secret:
                description: secret is the Secret with the generated password or certificate
                  of a user.
                type: string
              secretVersions:
                description: secretVersions identifies the versions of the Secrets
                  whose values the cluster has.
                type: string
              topicID:
                description: topicID is the ID of the topic that a KafkaTopic manages.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kafkaconnectors.kafka.moldau.io
spec:
  group: kafka.moldau.io
  names:
    categories:
    - moldau
    kind: KafkaConnector
    listKind: KafkaConnectorList
    plural: kafkaconnectors
    singular: kafkaconnector
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.cluster
      name: Cluster
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              alterOffsets:
                properties:
                  fromConfigMap:
                    properties:
                      name:
                        type: string
                    required:
                    - name
                    type: object
                required:
                - fromConfigMap
                type: object
              autoRestart:
                properties:
                  enabled:
                    type: boolean
                  maxRestarts:
                    format: int32
                    type: integer
                type: object
              class:
                type: string
              config:
                type: object
                x-kubernetes-preserve-unknown-fields: true
              connectorName:
                description: connectorName is the name of the connector. The default
                  is the name of the resource.
                type: string
              listOffsets:
                properties:
                  toConfigMap:
                    properties:
                      name:
                        type: string
                    required:
                    - name
                    type: object
                required:
                - toConfigMap
                type: object
              pause:
                type: boolean
              state:
                type: string
              tasksMax:
                format: int32
                type: integer
              version:
                type: string
            type: object
          status:
            properties:
              cluster:
                description: cluster is the KafkaCluster that has the object.
                type: string
              clusterID:
                description: clusterID is the ID that the cluster had at the last
                  pass.
                type: string
              conditions:
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    observedGeneration:
                      format: int64
                      type: integer
                    reason:
                      type: string
                    status:
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  - message
                  type: object
                type: array
              name:
                description: name is the name of the topic, user or connector in the
                  cluster.
                type: string
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  the conditions describe.
                format: int64
                type: integer
              secret:
                description: secret is the Secret with the generated password or certificate
                  of a user.
                type: string
              secretVersions:
                description: secretVersions identifies the versions of the Secrets
                  whose values the cluster has.
                type: string
              topicID:
                description: topicID is the ID of the topic that a KafkaTopic manages.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
