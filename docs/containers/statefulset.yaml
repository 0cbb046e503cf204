# Three nodes, each both broker and controller, without authentication. Clients in the same
# namespace connect to kavka:9092. Needs Kubernetes 1.28 or later, for the pod index label.
apiVersion: v1
kind: Service
metadata:
  name: kavka
spec:
  clusterIP: None
  # The controllers must find each other before any node can become ready.
  publishNotReadyAddresses: true
  selector:
    app: kavka
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
    - {name: metrics, port: 9644}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kavka
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: kavka
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kavka
spec:
  serviceName: kavka
  replicas: 3
  # The first node is not ready until a majority of the controllers runs.
  podManagementPolicy: Parallel
  # Time for a restarted node to rejoin the ISRs before a rolling update stops the next one.
  minReadySeconds: 30
  selector:
    matchLabels:
      app: kavka
  template:
    metadata:
      labels:
        app: kavka
    spec:
      # A Service named kafka would add KAFKA_... variables, which would become properties.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: kavka
      containers:
        - name: kavka
          # Replace this with the name in your registry.
          image: kavka
          imagePullPolicy: IfNotPresent
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: KAFKA_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            # Generate your own with: kavka storage random-uuid
            - name: CLUSTER_ID
              value: 4L6g3nShT-eMCtK--X86sw
            - name: KAFKA_PROCESS_ROLES
              value: broker,controller
            - name: KAFKA_LISTENERS
              value: PLAINTEXT://:9092,CONTROLLER://:9093
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD_NAME).kavka.$(POD_NAMESPACE).svc:9092
            - name: KAFKA_CONTROLLER_LISTENER_NAMES
              value: CONTROLLER
            - name: KAFKA_CONTROLLER_QUORUM_VOTERS
              value: 0@kavka-0.kavka:9093,1@kavka-1.kavka:9093,2@kavka-2.kavka:9093
            - name: KAFKA_DEFAULT_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_MIN_INSYNC_REPLICAS
              value: "2"
            # A subdirectory, because the root of a volume may contain lost+found.
            - name: KAFKA_LOG_DIRS
              value: /var/lib/kafka/data/logs
            - name: KAVKA_METRICS
              value: "9644"
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: metrics, containerPort: 9644}
          readinessProbe:
            httpGet: {path: /readyz, port: 9644}
            periodSeconds: 2
          # Also succeeds while the node recovers its logs or waits for the quorum.
          livenessProbe:
            httpGet: {path: /healthz, port: 9644}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            # For the generated server.properties.
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
