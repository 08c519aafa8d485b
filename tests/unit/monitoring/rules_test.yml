# For `promtool test rules`. Each alert is provoked once, beside a phone or service that needs nobody.
rule_files: [../../../stacks/monitoring/rules.yml]
evaluation_interval: 30s

tests:
  - name: a phone that is off
    interval: 30s
    input_series:
      - {series: 'up{job="members", phone="phone-1", status="ready"}', values: 1x20}
      - {series: 'up{job="members", phone="phone-2", status="ready"}', values: 1x3 stale}
      - {series: 'up{job="members", phone="phone-2", status="down"}', values: _x4 1x15}
    alert_rule_test:
      - {alertname: PhoneSilent, eval_time: 3m30s}
      - alertname: PhoneSilent
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: members, phone: phone-2, status: down}
            exp_annotations:
              summary: phone-2 does not answer. Look whether it is on, charged and on the wifi.

  - name: a battery that is hot, and one that is empty
    interval: 30s
    input_series:
      - {series: 'node_power_supply_temp_celsius{phone="phone-1"}', values: 45x20}
      - {series: 'node_power_supply_temp_celsius{phone="phone-2"}', values: 46.5x20}
      - {series: 'node_power_supply_capacity{phone="phone-1"}', values: 20x20}
      - {series: 'node_power_supply_capacity{phone="phone-3"}', values: 19x20}
    alert_rule_test:
      - alertname: BatteryHot
        eval_time: 3m
        exp_alerts:
          - exp_labels: {phone: phone-2, severity: critical}
            exp_annotations:
              summary: "phone-2: the battery has 46.5 °C. Let the phone cool down, and look whether the battery is swollen."
      - alertname: BatteryLow
        eval_time: 3m
        exp_alerts:
          - exp_labels: {phone: phone-3}
            exp_annotations:
              summary: "phone-3: the battery is at 19 %. Look whether the charger works."

  - name: a processor that stays hot, and one that is hot for a moment
    interval: 30s
    input_series:
      - {series: 'cloudlet_processor_celsius{phone="phone-1"}', values: 60x8 95x8}
      - {series: 'cloudlet_processor_celsius{phone="phone-2"}', values: 91x20}
    alert_rule_test:
      - alertname: ProcessorHot
        eval_time: 6m
        exp_alerts:
          - exp_labels: {phone: phone-2}
            exp_annotations:
              summary: "phone-2: the processor has 91 °C, so it works more slowly. Give the phone more air, or move a service to a different phone."

  - name: a disk with little room, beside one of the others that may be full
    interval: 30s
    input_series:
      - {series: 'node_filesystem_size_bytes{phone="phone-1", fstype="ext4", mountpoint="/"}', values: 100x20}
      - {series: 'node_filesystem_avail_bytes{phone="phone-1", fstype="ext4", mountpoint="/"}', values: 10x20}
      - {series: 'node_filesystem_size_bytes{phone="phone-2", fstype="ext4", mountpoint="/"}', values: 100x20}
      - {series: 'node_filesystem_avail_bytes{phone="phone-2", fstype="ext4", mountpoint="/"}', values: 9x20}
      - {series: 'node_filesystem_size_bytes{phone="phone-2", fstype="ext4", mountpoint="/boot"}', values: 100x20}
      - {series: 'node_filesystem_avail_bytes{phone="phone-2", fstype="ext4", mountpoint="/boot"}', values: 1x20}
      - {series: 'node_filesystem_size_bytes{phone="phone-2", fstype="ext4", mountpoint="/firmware"}', values: 100x20}
      - {series: 'node_filesystem_avail_bytes{phone="phone-2", fstype="ext4", mountpoint="/firmware"}', values: 0x20}
      - {series: 'node_filesystem_readonly{phone="phone-2", fstype="ext4", mountpoint="/firmware"}', values: 1x20}
    alert_rule_test:
      - alertname: DiskNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {phone: phone-2, fstype: ext4, mountpoint: /}
            exp_annotations:
              summary: "phone-2: 9% of the disk at / is free. Remove files, or images with `docker image prune -a`."

  - name: a service whose tasks all fail, beside one with a task that fails
    interval: 30s
    input_series:
      - {series: 'up{job="tasks", service="shop_web", state="running"}', values: 1x20}
      - {series: 'up{job="tasks", service="shop_web", state="rejected"}', values: 1x20}
      - {series: 'up{job="tasks", service="shop_database", state="pending"}', values: 1x20}
      - {series: 'up{job="tasks", service="shop_database", state="ready"}', values: 1x20}
      - {series: 'up{job="tasks", service="shop_hourly", state="resting"}', values: 1x20}
    alert_rule_test:
      - {alertname: ServiceDown, eval_time: 2m}
      - alertname: ServiceDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {service: shop_database}
            exp_annotations:
              summary: shop_database has no running task. `docker service ps shop_database` on a manager shows the reason.

  - name: what phones tell about themselves
    interval: 30s
    input_series:
      - {series: 'node_power_supply_info{phone="phone-1", health="Good"}', values: 1x20}
      - {series: 'node_power_supply_info{phone="phone-2", health="Dead"}', values: 1x20}
      - {series: 'node_power_supply_info{phone="phone-3", type="USB", health="Unspecified failure"}', values: 1x20}
      - {series: 'up{job="members", phone="phone-1", status="ready"}', values: 1x20}
      - {series: 'up{job="members", phone="phone-2", status="ready", drained="hot"}', values: 1x20}
      - {series: 'node_memory_MemTotal_bytes{phone="phone-1"}', values: 100x20}
      - {series: 'node_memory_MemAvailable_bytes{phone="phone-1"}', values: 8x20}
      - {series: 'node_memory_MemTotal_bytes{phone="phone-2"}', values: 100x20}
      - {series: 'node_memory_MemAvailable_bytes{phone="phone-2"}', values: 7x20}
      - {series: 'cloudlet_flash_worn_percent{phone="phone-1"}', values: 80x20}
      - {series: 'cloudlet_flash_worn_percent{phone="phone-2"}', values: 90x20}
      - {series: 'cloudlet_wifi_signal_percent{phone="phone-1"}', values: 30x20}
      - {series: 'cloudlet_wifi_signal_percent{phone="phone-2"}', values: 29x20}
      - {series: 'cloudlet_clock_ahead_seconds{phone="phone-1"}', values: -10x20}
      - {series: 'cloudlet_clock_ahead_seconds{phone="phone-2"}', values: -11x20}
    alert_rule_test:
      - alertname: BatteryBroken
        eval_time: 3m
        exp_alerts:
          - exp_labels: {phone: phone-2, health: Dead, severity: critical}
            exp_annotations:
              summary: "phone-2: the phone says about its battery: Dead. Switch the phone off, and look whether the battery is swollen."
      - alertname: PhoneDrained
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: members, phone: phone-2, status: ready, drained: hot}
            exp_annotations:
              summary: phone-2 runs no services for now, because its battery is hot. It comes back by itself.
      - alertname: MemoryNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {phone: phone-2}
            exp_annotations:
              summary: "phone-2: 7% of the memory is free. Move a service to another phone, or give it a limit."
      - alertname: FlashWorn
        eval_time: 1m
        exp_alerts:
          - exp_labels: {phone: phone-2}
            exp_annotations:
              summary: "phone-2: 90 % of the life of its flash is used. Replace the phone before it loses data."
      - alertname: WifiWeak
        eval_time: 6m
        exp_alerts:
          - exp_labels: {phone: phone-2}
            exp_annotations:
              summary: "phone-2: the wifi's signal is 29 %. Move the phone or the router."
      - alertname: ClockWrong
        eval_time: 4m
        exp_alerts:
          - exp_labels: {phone: phone-2}
            exp_annotations:
              summary: "phone-2: the clock differs by 11 s from that of other phones. `make refresh up` corrects it."

  - name: what phones find and reach, and the life sign that is always there
    interval: 30s
    input_series:
      - {series: 'up{job="tasks", phone="phone-1", service="monitoring_node-exporter", state="running"}', values: 1x20}
      - {series: 'up{job="tasks", phone="phone-2", service="monitoring_node-exporter", state="running"}', values: 1x20}
      - {series: 'up{job="tasks", phone="phone-3", service="monitoring_node-exporter", state="failed"}', values: 1x20}
      - {series: 'cloudlet_phones_found{phone="phone-1"}', values: 2x20}
      - {series: 'cloudlet_phones_found{phone="phone-2"}', values: 1x20}
      - {series: 'cloudlet_page_answers{phone="phone-2", page="The shop", on="phone-1"}', values: 0x20}
      - {series: 'cloudlet_page_answers{phone="phone-3", page="The shop", on="phone-1"}', values: 1x20}
      - {series: 'cloudlet_page_answers{phone="phone-2", page="RabbitMQ", on="phone-1"}', values: 0x20}
      - {series: 'cloudlet_page_answers{phone="phone-3", page="RabbitMQ", on="phone-1"}', values: 0x20}
      - {series: 'cloudlet_copy_age_periods{phone="phone-1", volume="shop_data"}', values: 1x20}
      - {series: 'cloudlet_copy_age_periods{phone="phone-2", volume="shop_data"}', values: 2x20}
    alert_rule_test:
      - alertname: NamesMissing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {phone: phone-2}
            exp_annotations:
              summary: "phone-2 finds the services of only 1 phones by name. Reboot the phone that finds the fewest. If it is this one, run `make drill-reboot PHONE=phone-2`."
      - alertname: PageSilent
        eval_time: 4m
        exp_alerts:
          - exp_labels: {page: RabbitMQ, "on": phone-1}
            exp_annotations:
              summary: RabbitMQ on phone-1 does not answer. Look whether the service is well, and whether a firewall blocks its port.
      - alertname: CopyLate
        eval_time: 6m
        exp_alerts:
          - exp_labels: {phone: phone-2, volume: shop_data}
            exp_annotations:
              summary: "phone-2: the newest copy of the volume shop_data is late. `make status` has the reason."
      - alertname: LabLives
        eval_time: 1m
        exp_alerts:
          - exp_annotations:
              summary: The lab lives.

  - name: a page with a server error, beside a missing page, a short error, and a service that is down
    interval: 30s
    input_series:
      - {series: 'up{job="tasks", phone="phone-1", service="wiki_web", state="running"}', values: 1x20}
      - {series: 'up{job="tasks", phone="phone-2", service="wiki_web", state="running"}', values: 1x20}
      - {series: 'up{job="tasks", phone="phone-1", service="shop_web", state="running"}', values: 1x20}
      - {series: 'up{job="tasks", phone="phone-1", service="blog_web", state="ready"}', values: 1x20}
      - {series: 'cloudlet_page_status{phone="phone-1", page="wiki.local", service="wiki_web"}', values: 500x20}
      - {series: 'cloudlet_page_status{phone="phone-2", page="wiki.local", service="wiki_web"}', values: 500x20}
      - {series: 'cloudlet_page_status{phone="phone-1", page="api.local", service="shop_web"}', values: 404x20}
      - {series: 'cloudlet_page_status{phone="phone-1", page="shop.local", service="shop_web"}', values: 200x4 503x15}
      - {series: 'cloudlet_page_status{phone="phone-1", page="blog.local", service="blog_web"}', values: 502x20}
    alert_rule_test:
      - alertname: PageFails
        eval_time: 4m
        exp_alerts:
          - exp_labels: {page: wiki.local, service: wiki_web}
            exp_annotations:
              summary: wiki.local answers with HTTP 500. `make logs SERVICE=wiki_web` may show the reason.

  - name: a failed backup and outdated phones, without a wait
    interval: 30s
    input_series:
      - {series: 'cloudlet_copy_failed{phone="phone-1", volume="shop_data", reason="phone-2 has a full disk"}', values: 1x2}
      - {series: 'cloudlet_updates_pending_days{phone="phone-1"}', values: 29x2}
      - {series: 'cloudlet_updates_pending_days{phone="phone-2"}', values: 30x2}
      - {series: 'cloudlet_updates_unchecked_days{phone="phone-1"}', values: 30x2}
      - {series: 'cloudlet_updates_unchecked_days{phone="phone-2"}', values: 29x2}
      - {series: 'cloudlet_release_ended{phone="phone-3", release="postmarketOS v25.12"}', values: 1x2}
    alert_rule_test:
      - alertname: CopyFailed
        eval_time: 0s
        exp_alerts:
          - exp_labels: {phone: phone-1, volume: shop_data, reason: phone-2 has a full disk}
            exp_annotations:
              summary: "phone-1: a backup of the volume shop_data has failed: phone-2 has a full disk."
      - alertname: UpdatesPending
        eval_time: 0s
        exp_alerts:
          - exp_labels: {phone: phone-2}
            exp_annotations:
              summary: phone-2 has lacked updates for 30 days. `make upgrade LIST=1` lists them, and `make upgrade` installs them.
      - alertname: UpdatesUnknown
        eval_time: 0s
        exp_alerts:
          - exp_labels: {phone: phone-1}
            exp_annotations:
              summary: phone-1 could not look for updates for 30 days. `make upgrade LIST=1` shows the reason.
      - alertname: ReleaseEnded
        eval_time: 0s
        exp_alerts:
          - exp_labels: {phone: phone-3, release: postmarketOS v25.12}
            exp_annotations:
              summary: phone-3 runs postmarketOS v25.12, which gets no more security updates. Upgrade the phone to the next release.

  - name: a certificate that expires on one manager
    interval: 30s
    input_series:
      - {series: 'cloudlet_certificate_days_left{phone="phone-1"}', values: 400x60}
      - {series: 'cloudlet_certificate_days_left{phone="phone-2"}', values: 30x20 29x40}
    alert_rule_test:
      - {alertname: CertificateExpires, eval_time: 9m}
      - alertname: CertificateExpires
        eval_time: 20m
        exp_alerts:
          - exp_annotations:
              summary: "The certificate for HTTPS has 29 days left. `make up` renews it. If it is your own, first write a new one into cloudlet:certificate."

  - name: a certificate of a few days that lego does not renew
    interval: 30s
    input_series:
      - {series: 'cloudlet_certificate_percent_left{phone="phone-1"}', values: 25x20 24x40}
    alert_rule_test:
      - {alertname: CertificateNotRenewed, eval_time: 9m}
      - alertname: CertificateNotRenewed
        eval_time: 20m
        exp_alerts:
          - exp_annotations:
              summary: "The certificate for HTTPS was not renewed, and has 24 percent of its time left. `make status` prints the reason."

  - name: a message that nobody accepts
    interval: 30s
    input_series:
      - {series: 'alertmanager_notifications_failed_total{integration="email"}', values: 0x10 1x60}
    alert_rule_test:
      - {alertname: MessagesFail, eval_time: 4m}
      - alertname: MessagesFail
        eval_time: 7m
        exp_alerts:
          - exp_labels: {service: alertmanager}
            exp_annotations:
              summary: "The lab could not send a message. Check ALERTS_TO and LIFE_SIGNS_TO. `make logs SERVICE=monitoring_alertmanager` shows the reason."
      - {alertname: MessagesFail, eval_time: 25m}

  - name: a stack that has failed over, and then lacks a standby and room
    interval: 30s
    input_series:
      - {series: 'cloudlet_failover_age_seconds{phone="phone-2", stack="wiki"}', values: 30+30x60}
      - {series: 'cloudlet_standby_lateness{phone="phone-2", stack="wiki"}', values: 1x6 0.1x13 1x40}
      - {series: 'cloudlet_store_used_percent{phone="phone-2", stack="wiki"}', values: 84x20 90x40}
    alert_rule_test:
      - alertname: FailedOver
        eval_time: 1m
        exp_alerts:
          - exp_labels: {phone: phone-2, stack: wiki}
            exp_annotations:
              summary: "phone-2 has taken over wiki, because its old home was silent. The last writes may be missing: `make volumes` lists them when that phone is back."
      - {alertname: FailedOver, eval_time: 20m}
      - {alertname: StandbyLate, eval_time: 9m}
      - alertname: StandbyLate
        eval_time: 20m
        exp_alerts:
          - exp_labels: {phone: phone-2, stack: wiki}
            exp_annotations:
              summary: "phone-2: wiki has no standby, or an old one. `make status` has the reason."
      - {alertname: StoreNearlyFull, eval_time: 9m}
      - alertname: StoreNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {phone: phone-2, stack: wiki}
            exp_annotations:
              summary: "phone-2: the store of wiki is 90 % full. Raise the stack's failoverSize, and run `make up`."

  - name: a job that has failed and one that is late, as two managers see them
    interval: 30s
    input_series:
      - {series: 'cloudlet_job_failed{phone="phone-1", service="notes_dump"}', values: 1x20}
      - {series: 'cloudlet_job_failed{phone="phone-2", service="notes_dump"}', values: 1x20}
      - {series: 'cloudlet_job_failed{phone="phone-1", service="notes_tidy"}', values: 0x20}
      - {series: 'cloudlet_job_late{phone="phone-1", service="notes_dump"}', values: 0x4 1 0x14}
      - {series: 'cloudlet_job_late{phone="phone-1", service="notes_tidy"}', values: 1x20}
    alert_rule_test:
      - alertname: JobFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: {service: notes_dump}
            exp_annotations:
              summary: The last run of the job notes_dump has failed. `make status` has the reason.
      - alertname: JobLate
        eval_time: 2m30s
        exp_alerts:
          - exp_labels: {service: notes_tidy}
            exp_annotations:
              summary: A run of the job notes_tidy is late. `make status` has the reason.

  - name: one manager's scheduler stops, and then the other's
    interval: 30s
    input_series:
      - {series: 'cloudlet_scheduler_reports{phone="phone-1"}', values: 0x30}
      - {series: 'cloudlet_scheduler_reports{phone="phone-2"}', values: 1x14 0x15}
    alert_rule_test:
      - {alertname: SchedulerSilent, eval_time: 7m}
      - alertname: SchedulerSilent
        eval_time: 14m
        exp_alerts:
          - exp_annotations:
              summary: No manager checks the scheduled jobs, so they may not run. `make refresh up` repairs the scheduler.
