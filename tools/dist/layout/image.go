// Package layout defines the files of the container image, for `make dist` and for deploy/Containerfile.
// It uses only the standard library, so that an image build downloads no further modules.
package layout

import (
	"path"
	"slices"
	"strings"
)

// owner is the user id of Apache Kafka's image, so that its volumes can be reused.
const owner = 1000

// Image returns the directories, the binary, its documents, the links to Kafka's tools and the scripts. source is the
// repository's root directory. The caller adds Bash, BusyBox, their licenses and the root certificates.
func Image(source, binary string, tools []string, documents Documents) []Entry {
	script := func(name string, owner int) Entry {
		return Entry{Name: name, Mode: 0o755, From: path.Join(source, "tools/dist/files/image", path.Base(name)), Owner: owner}
	}
	return slices.Concat(
		directories(0, `bitnami etc etc/confluent etc/ssl etc/ssl/certs kafka mnt mnt/shared opt opt/bitnami opt/bitnami/kafka opt/kafka opt/kafka/bin
			usr usr/bin usr/sbin usr/share usr/share/common-licenses usr/share/doc var var/lib`),
		directories(owner, "bitnami/kafka etc/confluent/docker etc/kafka etc/kafka/docker etc/kafka/secrets mnt/shared/config var/lib/kafka var/lib/kafka/data"),
		[]Entry{
			{Name: "tmp/", Mode: 0o1777},
			{Name: "etc/passwd", Mode: 0o644, Text: "root:x:0:0:root:/:/sbin/nologin\nappuser:x:1000:1000::/var/lib/kafka:/sbin/nologin\n"},
			{Name: "etc/group", Mode: 0o644, Text: "root:x:0:\nappuser:x:1000:\n"},
			{Name: "usr/bin/moldau", Mode: 0o755, From: binary},
			{Name: "usr/share/doc/LICENSE", Mode: 0o644, From: path.Join(source, "LICENSE")},
			{Name: "bin", Link: "usr/bin"},
			{Name: "usr/bin/sh", Link: "bash"},
			script("usr/bin/nc", 0),
			script("usr/bin/curl", 0),
			script("usr/bin/zookeeper-server-start", 0),

			// Testcontainers' modules edit these scripts as the image's user.
			script("etc/confluent/docker/bash-config", owner),
			script("etc/confluent/docker/configure", owner),
			script("etc/confluent/docker/ensure", owner),
			script("etc/confluent/docker/launch", owner),
			script("etc/confluent/docker/run", owner),
			{Name: "etc/kafka/docker/run", Link: "../../confluent/docker/launch"},

			// The tools are at their paths in the images of Bitnami, Debezium, Confluent and Apache.
			{Name: "opt/bitnami/kafka/bin", Link: "../../kafka/bin"},
			{Name: "kafka/bin", Link: "../opt/kafka/bin"},
		},
		documents.Entries("usr/share/doc"),
		Links("usr/bin", tools, "moldau"),
		Links("opt/kafka/bin", tools, "../../../usr/bin/moldau"),
	)
}

func directories(owner int, names string) (entries []Entry) {
	for name := range strings.FieldsSeq(names) {
		entries = append(entries, Entry{Name: name + "/", Mode: 0o755, Owner: owner})
	}
	return entries
}
