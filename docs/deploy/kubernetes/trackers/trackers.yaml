apiVersion: v1
kind: Service
metadata:
  name: tracker
spec:
  clusterIP: None
  # A tracker is ready only once it has found the others by name.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: mini-torrent-tracker }
  ports:
    - { name: tracker, port: 5353, targetPort: tracker }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tracker
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: mini-torrent-tracker }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tracker
spec:
  # Scaling does not change the cluster's members: `mt trackerd members` does.
  replicas: 3
  # The pod tracker-N is tracker number N.
  ordinals: { start: 1 }
  # The first tracker is not ready until the others run.
  podManagementPolicy: Parallel
  # Time for a replaced tracker to catch up, before an update stops the next one. Some versions of Kubernetes ignore
  # this under Parallel. Writes then pause until that tracker has caught up.
  minReadySeconds: 10
  serviceName: tracker
  selector:
    matchLabels: { app.kubernetes.io/name: mini-torrent-tracker }
  template:
    metadata:
      labels: { app.kubernetes.io/name: mini-torrent-tracker }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        # Otherwise every start changes the mode of every file.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      # Two trackers on one node would fail together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: mini-torrent-tracker }
      containers:
        - name: tracker
          image: mini-torrent
          command: [mt-trackerd]
          args: [/config/trackers.txt, $(NUMBER), "--listen=0.0.0.0:5353"]
          env:
            - name: NUMBER
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            - { name: MT_METRICS_HOST, value: 0.0.0.0 }
            # As variables, these also apply to `kubectl exec`.
            - { name: MT_CLUSTER_KEY, value: /key/cluster.key }
            - { name: MT_TRACKERD_TRACKER_INFO, value: /config/trackers.txt }
          ports:
            - { name: tracker, containerPort: 5353 }
            - { name: metrics, containerPort: 9464 }
          resources:
            requests: { cpu: 100m, memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # An upgrade may convert the data first, so a start may take 30 minutes.
          startupProbe:
            httpGet: { path: /healthz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            periodSeconds: 30
            timeoutSeconds: 10
            failureThreshold: 10
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: key, mountPath: /key, readOnly: true }
            - { name: config, mountPath: /config, readOnly: true }
      volumes:
        # The tracker refuses a key with the default mode, 0644.
        - name: key
          secret: { secretName: cluster-key, defaultMode: 0440 }
        - name: config
          configMap: { name: trackers }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
