groups:
  - name: phones
    rules:
      - alert: PhoneSilent
        expr: up{job="members", status!="ready"}
        for: 2m
        annotations:
          summary: "{{ $labels.phone }} does not answer. Look whether it is on, charged and on the wifi."

      - alert: BatteryHot
        expr: node_power_supply_temp_celsius > 45
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.phone }}: the battery has {{ $value }} °C. Let the phone cool down, and look whether the battery is swollen."

      - alert: ProcessorHot
        expr: cloudlet_processor_celsius > 85
        for: 5m
        annotations:
          summary: "{{ $labels.phone }}: the processor has {{ $value }} °C, so it works more slowly. Give the phone more air, or move a service to a different phone."

      - alert: BatteryLow
        expr: node_power_supply_capacity < 20
        for: 2m
        annotations:
          summary: "{{ $labels.phone }}: the battery is at {{ $value }} %. Look whether the charger works."

      - alert: BatteryBroken
        # Chargers also report the battery's health. But their "Unspecified failure" is a bad power supply.
        expr: node_power_supply_info{health=~"Dead|Over voltage|Overheat"} or node_power_supply_info{type="Battery", health="Unspecified failure"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.phone }}: the phone says about its battery: {{ $labels.health }}. Switch the phone off, and look whether the battery is swollen."

      - alert: PhoneDrained
        expr: up{job="members", drained!=""}
        for: 1m
        annotations:
          summary: "{{ $labels.phone }} runs no services for now, because its battery is {{ $labels.drained }}. It comes back by itself."

      - alert: MemoryNearlyFull
        expr: node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes < 0.08
        for: 5m
        annotations:
          summary: "{{ $labels.phone }}: {{ $value | humanizePercentage }} of the memory is free. Move a service to another phone, or give it a limit."

      - alert: FlashWorn
        expr: cloudlet_flash_worn_percent >= 90
        annotations:
          summary: "{{ $labels.phone }}: {{ $value }} % of the life of its flash is used. Replace the phone before it loses data."

      - alert: WifiWeak
        expr: cloudlet_wifi_signal_percent < 30
        for: 5m
        annotations:
          summary: "{{ $labels.phone }}: the wifi's signal is {{ $value }} %. Move the phone or the router."

      - alert: ClockWrong
        expr: abs(cloudlet_clock_ahead_seconds) > 10
        for: 3m
        annotations:
          summary: "{{ $labels.phone }}: the clock differs by {{ $value }} s from that of other phones. `make refresh up` corrects it."

      - alert: DiskNearlyFull
        # A phone's boot partition is always nearly full.
        expr: node_filesystem_avail_bytes{fstype!="tmpfs", mountpoint!~"/boot.*"} / node_filesystem_size_bytes < 0.1 unless node_filesystem_readonly == 1
        for: 5m
        annotations:
          summary: "{{ $labels.phone }}: {{ $value | humanizePercentage }} of the disk at {{ $labels.mountpoint }} is free. Remove files, or images with `docker image prune -a`."

      # `make status` has the same number of days.
      - alert: UpdatesPending
        expr: cloudlet_updates_pending_days >= 30
        annotations:
          summary: "{{ $labels.phone }} has lacked updates for {{ $value }} days. `make upgrade LIST=1` lists them, and `make upgrade` installs them."

      - alert: UpdatesUnknown
        expr: cloudlet_updates_unchecked_days >= 30
        annotations:
          summary: "{{ $labels.phone }} could not look for updates for {{ $value }} days. `make upgrade LIST=1` shows the reason."

      - alert: ReleaseEnded
        expr: cloudlet_release_ended == 1
        annotations:
          summary: "{{ $labels.phone }} runs {{ $labels.release }}, which gets no more security updates. Upgrade the phone to the next release."

  - name: services
    rules:
      - alert: ServiceDown
        expr: group by (service) (up{job="tasks"}) unless on (service) up{job="tasks", state=~"running|resting"}
        for: 3m
        annotations:
          summary: "{{ $labels.service }} has no running task. `docker service ps {{ $labels.service }}` on a manager shows the reason."

      - alert: JobFailed
        expr: max by (service) (cloudlet_job_failed) == 1
        annotations:
          summary: "The last run of the job {{ $labels.service }} has failed. `make status` has the reason."

      - alert: JobLate
        expr: max by (service) (cloudlet_job_late) == 1
        for: 2m
        annotations:
          summary: "A run of the job {{ $labels.service }} is late. `make status` has the reason."

      - alert: SchedulerSilent
        expr: max(cloudlet_scheduler_reports) == 0
        for: 5m
        annotations:
          summary: "No manager checks the scheduled jobs, so they may not run. `make refresh up` repairs the scheduler."

      - alert: NamesMissing
        # The mean, because a phone with a bad link is found again and again for a moment.
        expr: floor(avg_over_time(cloudlet_phones_found[5m]) + 0.5) < scalar(count(up{job="tasks", service=~".*_node-exporter", state="running"}))
        for: 5m
        annotations:
          summary: "{{ $labels.phone }} finds the services of only {{ $value }} phones by name. Reboot the phone that finds the fewest. If it is this one, run `make drill-reboot PHONE={{ $labels.phone }}`."

      - alert: PageSilent
        expr: max by (page, on) (cloudlet_page_answers) == 0
        for: 3m
        annotations:
          summary: "{{ $labels.page }} on {{ $labels.on }} does not answer. Look whether the service is well, and whether a firewall blocks its port."

      - alert: PageFails
        # A service without a running task has an alert of its own.
        expr: max by (page, service) (cloudlet_page_status) >= 500 and on (service) up{job="tasks", state="running"}
        for: 3m
        annotations:
          summary: "{{ $labels.page }} answers with HTTP {{ $value }}. `make logs SERVICE={{ $labels.service }}` may show the reason."

      - alert: CopyFailed
        expr: cloudlet_copy_failed == 1
        annotations:
          summary: "{{ $labels.phone }}: a backup of the volume {{ $labels.volume }} has failed: {{ $labels.reason }}."

      - alert: CopyLate
        expr: cloudlet_copy_age_periods >= 2
        for: 5m
        annotations:
          summary: "{{ $labels.phone }}: the newest copy of the volume {{ $labels.volume }} is late. `make status` has the reason."

      - alert: StandbyLate
        expr: cloudlet_standby_lateness >= 0.5
        for: 5m
        annotations:
          summary: "{{ $labels.phone }}: {{ $labels.stack }} has no standby, or an old one. `make status` has the reason."

      - alert: StoreNearlyFull
        expr: cloudlet_store_used_percent >= 85
        for: 2m
        annotations:
          summary: "{{ $labels.phone }}: the store of {{ $labels.stack }} is {{ $value }} % full. Raise the stack's failoverSize, and run `make up`."

      - alert: FailedOver
        expr: cloudlet_failover_age_seconds < 900
        annotations:
          summary: "{{ $labels.phone }} has taken over {{ $labels.stack }}, because its old home was silent. The last writes may be missing: `make volumes` lists them when that phone is back."

  - name: lab
    rules:
      - alert: CertificateExpires
        expr: min(cloudlet_certificate_days_left) < 30
        for: 5m
        annotations:
          summary: "The certificate for HTTPS has {{ $value }} days left. `make up` renews it. If it is your own, first write a new one into cloudlet:certificate."

      # lego renews a certificate before this. `make status` has the same number.
      - alert: CertificateNotRenewed
        expr: min(cloudlet_certificate_percent_left) < 25
        for: 5m
        annotations:
          summary: "The certificate for HTTPS was not renewed, and has {{ $value }} percent of its time left. `make status` prints the reason."

      # The page of the last day shows this alert, even if no message reaches you.
      - alert: MessagesFail
        expr: sum(increase(alertmanager_notifications_failed_total[15m])) > 0
        labels: {service: alertmanager}
        annotations:
          summary: "The lab could not send a message. Check ALERTS_TO and LIFE_SIGNS_TO. `make logs SERVICE=monitoring_alertmanager` shows the reason."

      # Always there: Alertmanager passes it on to LIFE_SIGNS_TO.
      - alert: LabLives
        expr: vector(1)
        annotations:
          summary: "The lab lives."
