package telemetry

import (
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// The configs of a CLIENT_METRICS resource.
const (
	ConfigMetrics  = "metrics"
	ConfigInterval = "interval.ms"
	ConfigMatch    = "match"
)

// The default and the range of the push interval.
const (
	DefaultInterval = 5 * time.Minute
	intervalMin     = 100 * time.Millisecond
	intervalMax     = time.Hour
)

// allMetrics subscribes to every metric.
const allMetrics = "*"

// Client describes the sender of a request.
type Client struct {
	Instance                      kafka.UUID
	ID, Principal                 string
	SoftwareName, SoftwareVersion string
	Address, Port                 string
}

// attribute returns the value that a selector of a subscription matches against.
func (c *Client) attribute(selector string) (value string, ok bool) {
	switch selector {
	case "client_instance_id":
		return c.Instance.String(), true
	case "client_id":
		return c.ID, true
	case "client_software_name":
		return c.SoftwareName, true
	case "client_software_version":
		return c.SoftwareVersion, true
	case "client_source_address":
		return c.Address, true
	case "client_source_port":
		return c.Port, true
	}
	return "", false
}

// subscription requests metrics from the clients that match all of its selectors.
type subscription struct {
	metrics  []string // prefixes of names
	interval time.Duration
	match    []selector
}

type selector struct {
	attribute string
	pattern   *regexp.Regexp
}

// SplitList returns the elements of a list config.
func SplitList(text string) (list []string) {
	for element := range strings.SplitSeq(text, ",") {
		if element = strings.TrimSpace(element); element != "" && !slices.Contains(list, element) {
			list = append(list, element)
		}
	}
	return list
}

// Validate checks one config of a subscription. It returns Kafka's error code with the reason.
func Validate(name, value string) (kafka.ErrorCode, string) {
	return new(subscription).set(name, value)
}

func (s *subscription) set(name, value string) (kafka.ErrorCode, string) {
	switch name {
	case ConfigMetrics:
		s.metrics = SplitList(value)
	case ConfigInterval:
		ms, err := strconv.ParseInt(strings.TrimSpace(value), 10, 32)
		if err != nil {
			return kafka.ErrInvalidConfig, fmt.Sprintf("invalid value %q for %s: must be an int", value, name)
		}
		if s.interval = time.Duration(ms) * time.Millisecond; s.interval < intervalMin || s.interval > intervalMax {
			return kafka.ErrInvalidRequest, fmt.Sprintf("invalid value %d for %s: must be between %d and %d", ms, name, intervalMin.Milliseconds(), intervalMax.Milliseconds())
		}
	case ConfigMatch:
		for _, text := range SplitList(value) {
			parsed, err := parseSelector(text)
			if err != nil {
				return kafka.ErrInvalidConfig, fmt.Sprintf("invalid selector %q in %s: %v", text, name, err)
			}
			s.match = append(s.match, parsed)
		}
	default:
		return kafka.ErrInvalidRequest, fmt.Sprintf("unknown client metrics config %q: must be %s, %s or %s", name, ConfigMetrics, ConfigInterval, ConfigMatch)
	}
	return kafka.ErrNone, ""
}

func parseSelector(text string) (s selector, err error) {
	attribute, pattern, _ := strings.Cut(text, "=")
	s.attribute, pattern = strings.TrimSpace(attribute), strings.TrimSpace(pattern)
	if _, ok := new(Client).attribute(s.attribute); !ok || pattern == "" || strings.Contains(pattern, "=") {
		return s, errors.New("must be ATTRIBUTE=REGEX, with an attribute such as client_id")
	}
	if _, err := regexp.Compile(pattern); err != nil { // "a)(b" would compile inside a group
		return s, err
	}
	s.pattern, err = regexp.Compile("^(?:" + pattern + ")$")
	return s, err
}

func (s *subscription) matches(c *Client) bool {
	return !slices.ContainsFunc(s.match, func(m selector) bool {
		value, _ := c.attribute(m.attribute)
		return !m.pattern.MatchString(value)
	})
}

// subscriptionsOf returns the subscriptions in an image.
func subscriptionsOf(img *metaimage.Image) (all []subscription) {
	var last metaimage.Resource
	for key, value := range img.ConfigsOfType(metaimage.ResourceClientMetrics) {
		if key.Resource != last {
			all, last = append(all, subscription{interval: DefaultInterval}), key.Resource
		}
		all[len(all)-1].set(key.Key, value.Value) // validated by the controller
	}
	return all
}

// Request is what all subscriptions together request from one client.
type Request struct {
	// ID changes with the request, and is the same on every broker.
	ID       int32
	Metrics  []string
	Interval time.Duration
}

func requestFor(all []subscription, c *Client) Request {
	r := Request{Interval: DefaultInterval}
	for i := range all {
		if s := &all[i]; s.matches(c) {
			r.Metrics, r.Interval = append(r.Metrics, s.metrics...), min(r.Interval, s.interval)
		}
	}
	if slices.Sort(r.Metrics); slices.Contains(r.Metrics, allMetrics) {
		r.Metrics = []string{allMetrics}
	}
	r.Metrics = slices.Compact(r.Metrics)
	r.ID = int32(crc32.ChecksumIEEE(fmt.Appendf(c.Instance[:], "%q%d", r.Metrics, r.Interval)))
	return r
}

// covers reports whether the request includes a metric.
func (r *Request) covers(name string) bool {
	return slices.ContainsFunc(r.Metrics, func(prefix string) bool { return prefix == allMetrics || strings.HasPrefix(name, prefix) })
}

// IsLibrdkafka reports whether the client's software is librdkafka or one of its bindings.
func (c *Client) IsLibrdkafka() bool {
	return strings.Contains(c.SoftwareName+" "+c.SoftwareVersion, "rdkafka") || strings.HasPrefix(c.SoftwareName, "confluent-kafka-")
}
