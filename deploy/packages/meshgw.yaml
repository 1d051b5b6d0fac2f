# Settings of this node. `meshgw agent --help` lists all of them. `meshgw reload` applies a
# change, and lists the settings that need a restart.
# /usr/share/doc/meshgw/mesh-node.yaml is an example of a node in a mesh of several machines.
data_dir: /var/lib/meshgw
routes_file: /etc/meshgw/routes.yaml # applied whenever it changes
listen:
  http: ":80"
