# Connects the nodes to Tailscale, so that the machines of Linode pools can reach them behind NAT.
# "task linode" applies it once "task setup:linode" has stored the keys; see docs/guides/linode.md#connect-nodes-behind-nat.
- name: Connect the nodes to Tailscale
  hosts: server:agent
  become: true
  gather_facts: false
  tags: tailscale
  vars_files: [../inventory/cluster.yaml, ../secrets/tailscale.sops.yaml]
  vars:
    # Each node is the router for its own address. One server at a time is the router for the virtual IP.
    tailscale_routes: "{{ ansible_host }}/32{{ ',' ~ k3s.endpoint.address ~ '/32' if 'server' in group_names else '' }}"
  roles:
    - helix.infra.tailscale_check # changes nothing; refuses a node or a Cilium that the tasks would disrupt
  tasks:
    - name: Install curl, which downloads Tailscale
      ansible.builtin.apt:
        name: [ca-certificates, curl]
        update_cache: true
        cache_valid_time: 86400

    - name: Store the OAuth client of the nodes
      ansible.builtin.copy:
        dest: /etc/tailscale-key
        content: "{{ tailscale_node_key | trim }}?ephemeral=false&preauthorized=true"
        mode: "0600"

    - name: Write the script that logs in
      ansible.builtin.copy:
        src: tailscale/node.sh
        dest: /usr/local/sbin/tailscale-join
        mode: "0755"

    - name: Write the service that installs Tailscale and runs the script
      ansible.builtin.template:
        src: tailscale/tailscale-join.service.j2
        dest: /etc/systemd/system/tailscale-join.service
        mode: "0644"

    - name: Join the tailnet
      ansible.builtin.systemd_service:
        name: tailscale-join
        state: restarted
        enabled: true
        daemon_reload: true
