upstreams:
  - name: orders
    endpoints: ["http://orders.internal:8080"]
    on_demand:
      start: http://scaler.internal/orders/start
      stop: http://scaler.internal/orders/stop
      idle: 15m
