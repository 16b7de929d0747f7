package api

import (
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/encryption"
)

// loggers are the logger names that Kafka's logging configuration and operators' scripts use. They
// are all aliases for the node's single log and share one level.
var loggers = [...]string{rootLogger, "kafka", "org.apache.kafka"}

// rootLogger is the name of the root logger. Its level cannot be deleted.
const rootLogger = "root"

// loggerLevels are Kafka's levels, the most severe first.
var loggerLevels = [...]struct {
	name  string
	level slog.Level
}{
	{"FATAL", slog.LevelError + 4}, {"ERROR", slog.LevelError}, {"WARN", slog.LevelWarn},
	{"INFO", slog.LevelInfo}, {"DEBUG", slog.LevelDebug}, {"TRACE", slog.LevelDebug - 4},
}

// loggerLevel returns Kafka's name for a level.
func loggerLevel(level slog.Level) string {
	for _, l := range loggerLevels {
		if level >= l.level {
			return l.name
		}
	}
	return "TRACE"
}

// describeLoggers returns the levels of the named loggers, or of all loggers if names is empty.
func (n NodeConfig) describeLoggers(names []string) (out []kmsg.DescribeConfigsResponseResourceConfig) {
	for _, name := range loggers {
		if len(names) > 0 && !slices.Contains(names, name) {
			continue
		}
		c := kmsg.NewDescribeConfigsResponseResourceConfig()
		c.Name = name
		c.Value = ptr(loggerLevel(n.LogLevel.Level()))
		c.Source = kmsg.ConfigSourceDynamicBrokerLoggerConfig
		out = append(out, c)
	}
	return out
}

// checkID returns an error message if the name of a resource is not this node's ID.
func (n NodeConfig) checkID(broker string) string {
	own := strconv.Itoa(int(n.NodeID))
	switch broker {
	case own:
		return ""
	case "":
		return "a logger resource must specify a broker ID"
	default:
		return "broker " + broker + " is not the broker that received the request, which is " + own
	}
}

// incrementalAlterConfigs handles IncrementalAlterConfigs (key 44). The receiving broker changes
// its own log level, which lasts until it stops, validates changes to its thread counts, and starts
// operations on the encryption keys. The controller handles everything else.
func (h *Handler) incrementalAlterConfigs(req *server.Request, r *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	rejected := h.threadErrorsOf(r)
	loggerChanges := h.node().loggerChanges(r)
	local := func(res *alteredResource) localChange {
		switch {
		case rejected.has(res.ResourceType, res.ResourceName):
			return func() (kafka.ErrorCode, string) { return kafka.ErrInvalidRequest, rejected[res.ResourceName] }
		case res.ResourceType == encryption.ResourceType:
			return func() (kafka.ErrorCode, string) { return h.alterKeys(res, r.ValidateOnly) }
		}
		return loggerChanges(res)
	}
	return splitAlter(r, local, func(rest kmsg.Request) kmsg.Response { return asBroker(h.forwardFor(req, rest)) })
}

type alteredResource = kmsg.IncrementalAlterConfigsRequestResource

// localChange applies a change that concerns only the receiving node.
type localChange func() (kafka.ErrorCode, string)

// loggerChanges returns a function that returns the change of a logger resource of r, and nil for
// any other resource.
func (n NodeConfig) loggerChanges(r *kmsg.IncrementalAlterConfigsRequest) func(*alteredResource) localChange {
	named := make(map[string]int)
	for _, res := range r.Resources {
		if res.ResourceType == kmsg.ConfigResourceTypeBrokerLogger {
			named[res.ResourceName]++
		}
	}
	return func(res *alteredResource) localChange {
		if res.ResourceType != kmsg.ConfigResourceTypeBrokerLogger {
			return nil
		}
		return func() (kafka.ErrorCode, string) {
			if named[res.ResourceName] > 1 {
				return kafka.ErrInvalidRequest, "duplicate logger resource for the same broker"
			}
			return n.alterLoggers(res, r.ValidateOnly)
		}
	}
}

// splitAlter submits the resources that have no local change to the controller, and then applies the
// local changes. It returns nil if submit does.
func splitAlter(
	r *kmsg.IncrementalAlterConfigsRequest,
	local func(*alteredResource) localChange, submit func(kmsg.Request) kmsg.Response,
) kmsg.Response {
	isLocal := func(res alteredResource) bool { return local(&res) != nil }
	if !slices.ContainsFunc(r.Resources, isLocal) {
		return submit(r)
	}
	resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
	rest := *r
	rest.Resources = slices.DeleteFunc(slices.Clone(r.Resources), isLocal)
	if len(rest.Resources) > 0 {
		submitted := submit(&rest)
		if submitted == nil {
			return nil
		}
		resp = submitted.(*kmsg.IncrementalAlterConfigsResponse)
	}
	for i := range r.Resources {
		res := &r.Resources[i]
		change := local(res)
		if change == nil {
			continue
		}
		out := kmsg.NewIncrementalAlterConfigsResponseResource()
		out.ResourceType, out.ResourceName = res.ResourceType, res.ResourceName
		code, text := change()
		if code != kafka.ErrNone {
			out.ErrorCode, out.ErrorMessage = int16(code), &text
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp
}

// asBroker converts the controller's error for an unknown broker into the error that a Kafka broker
// returns.
func asBroker(resp kmsg.Response) kmsg.Response {
	convert := func(code *int16) {
		if *code == int16(kafka.ErrBrokerIDNotRegistered) {
			*code = int16(kafka.ErrInvalidRequest)
		}
	}
	switch r := resp.(type) {
	case *kmsg.AlterConfigsResponse:
		for i := range r.Resources {
			convert(&r.Resources[i].ErrorCode)
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for i := range r.Resources {
			convert(&r.Resources[i].ErrorCode)
		}
	}
	return resp
}

// alterLoggers changes the log level immediately if every requested change is valid.
func (n NodeConfig) alterLoggers(res *alteredResource, validateOnly bool) (kafka.ErrorCode, string) {
	wrong := n.checkID(res.ResourceName)
	if wrong != "" {
		return kafka.ErrInvalidRequest, wrong
	}
	level := n.LogLevel.Level()
	for _, c := range res.Configs {
		if !slices.Contains(loggers[:], c.Name) {
			return kafka.ErrInvalidConfig, "unknown logger " + strconv.Quote(c.Name) + ": the available loggers are " + strings.Join(loggers[:], ", ")
		}
		switch {
		case c.Op == kmsg.IncrementalAlterConfigOpDelete && c.Name == rootLogger:
			return kafka.ErrInvalidRequest, "the level of the root logger cannot be deleted: set another level instead"
		case c.Op == kmsg.IncrementalAlterConfigOpDelete:
			level = n.Settings.NewLogLevel().Level()
		case c.Op != kmsg.IncrementalAlterConfigOpSet:
			return kafka.ErrInvalidRequest, "the level of a logger can only be set or deleted"
		case c.Value == nil:
			return kafka.ErrInvalidRequest, "missing level for logger " + c.Name
		default:
			at := 0
			for at < len(loggerLevels) && loggerLevels[at].name != *c.Value {
				at++
			}
			if at == len(loggerLevels) {
				return kafka.ErrInvalidConfig, "unknown level " + strconv.Quote(*c.Value) + " for logger " + c.Name + ": must be FATAL, ERROR, WARN, INFO, DEBUG or TRACE"
			}
			level = loggerLevels[at].level
		}
	}
	if !validateOnly {
		n.LogLevel.Set(level)
	}
	return kafka.ErrNone, ""
}
