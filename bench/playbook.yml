# What cloudlet does to bare phones, as one would write it for Ansible: access, wifi, Docker, firewall,
# clock, one swarm, one stack. Docker's own modules need its Python library on the phone, which it
# does not have, so docker is called, after a look whether it has to be.

- name: Phones
  hosts: all
  gather_facts: false
  become: true
  tasks:
    - name: The key lets in
      become: false
      ansible.posix.authorized_key:
        user: "{{ ansible_user }}"
        key: "{{ key }}"

    - name: The user becomes root without a password
      ansible.builtin.copy:
        dest: /etc/sudoers.d/bench
        content: "{{ ansible_user }} ALL=(ALL) NOPASSWD: ALL\n"
        mode: "0440"

    - name: Passwords log in over the cable only
      ansible.builtin.copy:
        dest: /etc/ssh/sshd_config.d/10-bench.conf
        content: |
          AuthenticationMethods publickey
          Match LocalAddress 172.16.42.1 Address 172.16.42.0/24,!172.16.42.1
          AuthenticationMethods any
        mode: "0644"
      register: logins

    - name: sshd reads that
      ansible.builtin.service:
        name: ssh
        state: reloaded
      when: logins is changed

    - name: Which wifi there is
      ansible.builtin.command: nmcli -t -f NAME connection show
      register: known
      changed_when: false

    - name: Wifi on the lab's network
      ansible.builtin.command: nmcli device wifi connect "{{ ssid }}" password "{{ wifi_password }}"
      no_log: true
      when: ssid not in known.stdout_lines

    - name: Wifi comes back by itself
      ansible.builtin.command: >-
        nmcli connection modify "{{ ssid }}" connection.autoconnect-priority 100
        802-11-wireless.powersave 2
      when: ssid not in known.stdout_lines

    - name: The other network is forgotten
      ansible.builtin.command: nmcli connection delete ut-public
      when: "'ut-public' in known.stdout_lines"

    - name: Docker's settings
      ansible.builtin.copy:
        dest: /etc/docker/daemon.json
        content: >-
          {"registry-mirrors": ["{{ mirror }}"], "log-driver": "json-file",
          "log-opts": {"max-size": "10m", "max-file": "3"}}
      register: settings

    - name: Docker runs, and after a reboot too
      ansible.builtin.service:
        name: docker
        state: "{{ 'restarted' if settings is changed else 'started' }}"
        enabled: true

    - name: The user may use Docker
      ansible.builtin.user:
        name: "{{ ansible_user }}"
        groups: docker
        append: true

    - name: Docker answers, and in which swarm it is
      ansible.builtin.command: docker info --format '{% raw %}{{.Swarm.LocalNodeState}}{% endraw %}'
      register: swarm
      until: swarm.rc == 0 and swarm.stdout != ''
      retries: 60
      delay: 0.5
      changed_when: false

    - name: Whether a firewall drops
      ansible.builtin.command: nft list chain inet filter input
      register: firewall
      changed_when: false
      failed_when: false

    - name: The firewall lets the swarm in
      ansible.builtin.command: nft insert rule inet filter input {{ item }} accept
      loop: [tcp dport 2377, tcp dport 7946, udp dport 7946, udp dport 4789]
      when: "'drop' in firewall.stdout and '2377' not in firewall.stdout"

    - name: The clock
      ansible.builtin.command: date -u +%s
      register: clock
      changed_when: false

    - name: The clock is set where it is off
      ansible.builtin.command: date -u -s @{{ lookup('pipe', 'date -u +%s') }}
      when: (clock.stdout | int - lookup('pipe', 'date -u +%s') | int) | abs > 5

- name: The swarm
  hosts: managers[0]
  gather_facts: false
  become: true
  tasks:
    - name: Initialised
      ansible.builtin.command: docker swarm init --advertise-addr {{ address }}
      when: swarm.stdout == 'inactive'

    - name: Tokens
      ansible.builtin.command: docker swarm join-token --quiet {{ item }}
      loop: [manager, worker]
      register: tokens
      changed_when: false
      no_log: true

- name: Members
  hosts: all:!managers[0]
  gather_facts: false
  become: true
  tasks:
    - name: Joined
      ansible.builtin.command: >-
        docker swarm join --advertise-addr {{ address }} --token
        {{ hostvars[groups['managers'][0]].tokens.results[0 if inventory_hostname in groups['managers'] else 1].stdout }}
        {{ hostvars[groups['managers'][0]].address }}:2377
      no_log: true
      when: swarm.stdout == 'inactive'

- name: The stack
  hosts: managers[0]
  gather_facts: false
  become: true
  tasks:
    - name: Its file
      ansible.builtin.copy:
        src: "{{ stack_file }}"
        dest: /tmp/bench.yml
        mode: "0644"
      register: file

    - name: Deployed
      ansible.builtin.command: docker stack deploy --detach=true --compose-file /tmp/bench.yml bench
      when: file is changed

    - name: Every task runs
      ansible.builtin.command: >-
        docker stack ps bench --filter desired-state=running
        --format '{% raw %}{{.CurrentState}}{% endraw %}'
      register: tasks_now
      until: tasks_now.stdout_lines | select('match', 'Running') | length == 8
      retries: 1600
      delay: 0.5
      changed_when: false
