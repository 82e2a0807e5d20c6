# A change to try: the API reaches the database through a connection pooler on another port.
kind: Ruleset
name: to-db
scope: role=db
rules:
  - name: api-queries
    peers: [role=api]
    ports: [6432]
