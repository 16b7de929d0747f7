# The contents of the .deb and the .rpm. tools/dist expands ${...}.
name: moldau
arch: ${GOARCH}
platform: linux
version: ${VERSION}
version_schema: none
release: "1"
section: database
priority: optional
maintainer: Moldau contributors
homepage: https://github.com/moldau/moldau
license: Apache-2.0
description: |
  Apache Kafka-compatible streaming platform in one static binary
  Includes the broker, the controller and a command-line client for any Kafka cluster.
contents:
  - src: ${BINARY}
    expand: true
    dst: /usr/bin/moldau
    file_info: {mode: 0755}
  - src: tools/dist/files/server.properties
    dst: /etc/moldau/server.properties
    type: config|noreplace
    file_info: {mode: 0644}
  - src: tools/dist/files/moldau.service
    dst: /usr/lib/systemd/system/moldau.service
    file_info: {mode: 0644}
  # tools/dist adds the links to Kafka's tools, the third-party licenses and the SBOM.
  - {dst: /usr/lib/moldau, type: dir}
  - {dst: /usr/lib/moldau/bin, type: dir}
  - src: LICENSE
    dst: /usr/share/doc/moldau/copyright
    file_info: {mode: 0644}
# The scripts need useradd. buildhost is fixed so that the package does not reveal the build host's name.
overrides:
  deb:
    depends: [passwd]
  rpm:
    depends: [/usr/sbin/useradd]
rpm:
  buildhost: moldau
scripts:
  postinstall: tools/dist/files/postinstall.sh
  preremove: tools/dist/files/preremove.sh
  postremove: tools/dist/files/postremove.sh
