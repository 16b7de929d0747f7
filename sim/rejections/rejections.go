// Package rejections holds invalid requests with the error codes that they must receive. The simulator
// sends them to all nodes during faults.
//
// The requests and codes come from the golden scripts of package broker, which are compared with Apache
// Kafka. They are rejected by any cluster of three nodes that has the empty topic Topic, and none of the
// other resources that they name. To select them again, run
//
//	go test ./broker -run TestRewriteRejections -rewrite
package rejections

import (
	_ "embed"
	"encoding/base64"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// The topic that must exist.
const (
	Topic      = "t"
	Partitions = 2
)

//go:embed requests.txt
var requests string

// Case is an invalid request.
type Case struct {
	Name    string
	Request kmsg.Request
	Codes   []kafka.ErrorCode // see CodesOf
}

// Lines returns the cases in the format that Parse reads.
func Lines() []string { return slices.Collect(strings.Lines(requests)) }

// Line returns the case as a line with these fields, separated by tabs: API key, version, name, error
// codes and the request in base64.
func (c Case) Line() string {
	codes := make([]string, len(c.Codes))
	for i, code := range c.Codes {
		codes[i] = strconv.Itoa(int(code))
	}
	return fmt.Sprintf("%d\t%d\t%s\t%s\t%s\n", c.Request.Key(), c.Request.GetVersion(), c.Name, strings.Join(codes, " "),
		base64.StdEncoding.EncodeToString(c.Request.AppendTo(nil)))
}

// Parse reads the result of Line.
func Parse(line string) (Case, error) {
	f := strings.Split(strings.TrimSpace(line), "\t")
	var key, version int16
	if _, err := fmt.Sscan(line, &key, &version); err != nil || len(f) != 5 || kmsg.RequestForKey(key) == nil {
		return Case{}, fmt.Errorf("invalid line %q", line)
	}
	c := Case{Name: f[2], Request: kmsg.RequestForKey(key)}
	c.Request.SetVersion(version)
	for field := range strings.FieldsSeq(f[3]) {
		code, err := strconv.ParseInt(field, 10, 16)
		if err != nil {
			return Case{}, err
		}
		c.Codes = append(c.Codes, kafka.ErrorCode(code))
	}
	body, err := base64.StdEncoding.DecodeString(f[4])
	if err != nil {
		return Case{}, err
	}
	return c, c.Request.ReadFrom(body)
}

func (c Case) String() string {
	return fmt.Sprintf("%s v%d %q", kmsg.NameForKey(c.Request.Key()), c.Request.GetVersion(), c.Name)
}

// CodesOf returns the outcome of each item of a response. An error of the response, or of a topic,
// replaces the outcomes of its parts.
func CodesOf(resp kmsg.Response) []kafka.ErrorCode { return codesOf(reflect.ValueOf(resp).Elem()) }

func codesOf(v reflect.Value) (codes []kafka.ErrorCode) {
	own := v.FieldByName("ErrorCode")
	if own.IsValid() && own.Int() != 0 {
		return []kafka.ErrorCode{kafka.ErrorCode(own.Int())}
	}
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct {
			for k := range f.Len() {
				codes = append(codes, codesOf(f.Index(k))...)
			}
		}
	}
	if own.IsValid() && len(codes) == 0 {
		return []kafka.ErrorCode{kafka.ErrNone}
	}
	return codes
}

// unavailable lists the errors of a node that is not responsible for a request, or cannot serve it now.
var unavailable = []kafka.ErrorCode{
	kafka.ErrNotCoordinator, kafka.ErrCoordinatorLoadInProgress, kafka.ErrCoordinatorNotAvailable, kafka.ErrNotController,
	kafka.ErrNotLeaderOrFollower, kafka.ErrLeaderNotAvailable, kafka.ErrNotEnoughReplicas, kafka.ErrRequestTimedOut, kafka.ErrNetworkException,
	kafka.ErrUnknownTopicOrPartition, // the broker's metadata lags
	kafka.ErrRebalanceInProgress,     // a loading coordinator's response to SyncGroup
}

// Allows reports whether a node may respond with codes. Each must be the expected code, or mean that
// the node is unavailable.
func (c Case) Allows(codes []kafka.ErrorCode) bool {
	for i, code := range codes {
		if !slices.Contains(unavailable, code) && (len(codes) != len(c.Codes) || code != c.Codes[i]) {
			return false
		}
	}
	return len(codes) > 0
}
