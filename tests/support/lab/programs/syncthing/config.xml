<configuration version="37">
  <folder id="data" path="/data" rescanIntervalS="2" fsWatcherEnabled="false">
    <device id="PHONE"/>
    <device id="LAPTOP"/>
  </folder>
  <!-- Only the laptop knows an address, so each connection must pass the phone's firewall. -->
  <device id="PHONE"><address>tcp://the-phone:22000</address></device>
  <device id="LAPTOP"><address>dynamic</address></device>
  <gui enabled="true" tls="false"><address>0.0.0.0:8384</address></gui>
  <!-- Nothing may contact a server on the internet. -->
  <options>
    <listenAddress>tcp://0.0.0.0:22000</listenAddress>
    <globalAnnounceEnabled>false</globalAnnounceEnabled>
    <localAnnounceEnabled>false</localAnnounceEnabled>
    <relaysEnabled>false</relaysEnabled>
    <natEnabled>false</natEnabled>
    <stunKeepaliveStartS>0</stunKeepaliveStartS>
    <autoUpgradeIntervalH>0</autoUpgradeIntervalH>
    <urAccepted>-1</urAccepted>
    <crashReportingEnabled>false</crashReportingEnabled>
    <reconnectionIntervalS>5</reconnectionIntervalS>
  </options>
</configuration>
