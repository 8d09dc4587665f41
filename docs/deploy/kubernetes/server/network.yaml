apiVersion: v1
kind: Service
metadata:
  name: server
spec:
  selector: { app.kubernetes.io/name: mini-torrent-server }
  ports:
    - { name: http, port: 80, targetPort: http }
---
# For Prometheus. Unlike a discovered pod, this target remains while the pod is gone, so that MtDown fires.
apiVersion: v1
kind: Service
metadata:
  name: metrics
spec:
  selector: { app.kubernetes.io/name: mini-torrent-server }
  publishNotReadyAddresses: true
  ports:
    - { name: tracker, port: 9464, targetPort: metrics }
    - { name: gateway, port: 9465, targetPort: gateway-metrics }
    - { name: store, port: 9466, targetPort: store-metrics }
    - { name: daemon, port: 9467, targetPort: daemon-metrics }
---
# kustomization.yaml replaces DOMAIN.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: server
spec:
  # ingressClassName: traefik
  tls:
    - hosts: [DOMAIN]
      secretName: server-tls
  rules:
    - host: DOMAIN
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: server
                port: { name: http }
---
# Without this policy, any pod in PROXY_NETWORK could give a false visitor's address, and read the metrics.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: server
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: mini-torrent-server }
  ingress:
    # The namespace of your ingress controller.
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: traefik }
      ports:
        - port: http
    # The namespace of your Prometheus.
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
      ports:
        - port: metrics
        - port: gateway-metrics
        - port: store-metrics
        - port: daemon-metrics
