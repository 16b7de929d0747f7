package controller

import (
	"fmt"
	"strings"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// topicNameMax is the maximum length of a topic name. It keeps the name of a partition's directory
// within file system limits.
const topicNameMax = 249

// checkTopicName validates a topic name. The messages match Kafka's.
func checkTopicName(name string) error {
	switch {
	case name == "":
		return fmt.Errorf("Topic name is invalid: the empty string is not allowed")
	case name == "." || name == "..":
		return fmt.Errorf("Topic name is invalid: '%s' is not allowed", name)
	case len(name) > topicNameMax:
		return fmt.Errorf("Topic name is invalid: the length of '%s' is longer than the max allowed length %d", name, topicNameMax)
	}
	for _, c := range []byte(name) {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !letter && c != '.' && c != '_' && c != '-' {
			return fmt.Errorf("Topic name is invalid: '%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
		}
	}
	return nil
}

// metricName returns a topic's name with '.' replaced by '_'. Topics with the same metric name
// collide.
func metricName(name string) string { return strings.ReplaceAll(name, ".", "_") }

// collisionVariantsMax is the maximum number of lookups for one name. For a name with more variants
// of '.' and '_', the topics with the same prefix are scanned instead.
const collisionVariantsMax = 256

// collides returns a topic in the image that collides with name.
func collides(img *metaimage.Image, name string) (string, bool) {
	var at []int // positions of '.' and '_'
	for i, c := range []byte(name) {
		if c == '.' || c == '_' {
			at = append(at, i)
		}
	}
	if len(at) == 0 {
		return "", false
	}
	if len(at) > 20 || 1<<len(at) > collisionVariantsMax {
		return collidesByScan(img, name, name[:at[0]])
	}
	variant := []byte(name)
	for bits := range 1 << len(at) {
		for j, i := range at {
			variant[i] = "._"[bits>>j&1]
		}
		if other := string(variant); other != name && img.TopicByName(other) != nil {
			return other, true
		}
	}
	return "", false
}

// collidesByScan checks all topics that start with prefix. The prefix contains neither '.' nor '_',
// so all colliding names share it.
func collidesByScan(img *metaimage.Image, name, prefix string) (string, bool) {
	metric := metricName(name)
	for other := range img.TopicsFrom(prefix) {
		if !strings.HasPrefix(other, prefix) {
			break
		}
		if other != name && metricName(other) == metric {
			return other, true
		}
	}
	return "", false
}
