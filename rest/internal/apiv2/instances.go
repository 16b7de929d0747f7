package apiv2

import (
	"cmp"
	"encoding/hex"
	"encoding/json/v2"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/rest/internal/consumer"
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/peers"
	"github.com/moldau/moldau/rest/internal/wire"
)

const (
	nameBytesMax = 1000
	// pollTimeoutMax limits the wait of a poll.
	pollTimeoutMax = time.Minute
)

type instanceHandler func(*wire.Request, *consumer.Instance) error

func idOf(r *wire.Request) consumer.ID {
	return consumer.ID{Owner: r.Caller.Identity(), Group: r.PathValue("group"), Name: r.PathValue("instance")}
}

func pathOf(id consumer.ID) string { return jsonapi.Path("consumers", id.Group, "instances", id.Name) }

func notFound(detail string) error {
	return wire.Errorf(wire.NoInstance, "The consumer instance does not exist. It may have expired, or belong to another user or proxy.%s", detail)
}

// instance passes a request to its instance on this proxy or on a peer.
func (a *API) instance(handle instanceHandler) func(*wire.Request) error {
	return func(r *wire.Request) error {
		id := idOf(r)
		err := a.Consumers.Use(r.Context(), id, func(in *consumer.Instance) error { return handle(r, in) })
		if !errors.Is(err, consumer.ErrNotFound) {
			return err
		}
		switch holder, err := a.Peers.Find(r, pathOf(id)); {
		case holder != nil:
			return a.Peers.Forward(r, holder)
		case err == nil:
			return notFound("")
		case wire.ErrorOf(err).Code == http.StatusServiceUnavailable:
			return err
		default: // the instances of a stopped proxy are lost, and their clients must create them again
			return notFound(" A proxy did not respond: " + admin.Cause(err).Error())
		}
	}
}

// exists serves the search of a peer.
func (a *API) exists(r *wire.Request) error {
	if !a.Consumers.Has(idOf(r)) {
		return notFound("")
	}
	return r.Done(nil)
}

type createRequest struct {
	ID         wire.Text `json:"id"`
	Name       wire.Text `json:"name"`
	Format     string    `json:"format"`
	Reset      string    `json:"auto.offset.reset"`
	AutoCommit wire.Text `json:"auto.commit.enable"`
	// KafkaAutoCommit has the name that Kafka's consumer uses. Ignoring it would commit against the caller's intent.
	KafkaAutoCommit wire.Text          `json:"enable.auto.commit"`
	MinBytes        wire.Number[int64] `json:"fetch.min.bytes"`
	TimeoutMs       wire.Number[int64] `json:"consumer.request.timeout.ms"`
}

func (c *createRequest) options(defaults consumer.Options) (o consumer.Options, err error) {
	format, known := formats.Parse(cmp.Or(c.Format, string(formats.Binary)))
	autoCommit := strings.ToLower(cmp.Or(string(c.AutoCommit), string(c.KafkaAutoCommit), strconv.FormatBool(defaults.AutoCommit)))
	o = consumer.Options{
		Format: format, Reset: strings.ToLower(cmp.Or(c.Reset, defaults.Reset)), AutoCommit: autoCommit == "true",
		MinBytes: c.MinBytes.Or(defaults.MinBytes), Timeout: pollTimeout(c.TimeoutMs.Or(defaults.Timeout.Milliseconds())),
	}
	var problem string
	switch {
	case !known || format == formats.String:
		problem = "format must be binary, json, avro, jsonschema or protobuf"
	case !slices.Contains([]string{"earliest", "latest", "none"}, o.Reset):
		problem = "auto.offset.reset must be earliest, latest or none"
	case autoCommit != "true" && autoCommit != "false":
		problem = "auto.commit.enable must be true or false"
	case o.MinBytes < -1:
		problem = "fetch.min.bytes must be at least -1"
	case c.TimeoutMs.Value < 0:
		problem = "consumer.request.timeout.ms must not be negative"
	default:
		return o, nil
	}
	return o, wire.Errorf(wire.InvalidConsumerConfig, "Cannot create the consumer instance: %s.", problem)
}

func pollTimeout(ms int64) time.Duration {
	return time.Duration(min(ms, pollTimeoutMax.Milliseconds())) * time.Millisecond
}

func (a *API) create(r *wire.Request) error {
	var body createRequest
	if err := r.Decode(&body, json.RejectUnknownMembers(false)); err != nil {
		return err
	}
	options, err := body.options(a.Defaults)
	if err != nil {
		return err
	}
	id := idOf(r)
	id.Name = string(cmp.Or(body.ID, body.Name))
	if max(len(id.Group), len(id.Name)) > nameBytesMax {
		return wire.Errorf(wire.InvalidConsumerConfig, "The names of the group and the instance can have at most %d bytes.", nameBytesMax)
	}
	var holder *peers.Peer
	if id.Name == "" {
		var random [16]byte
		a.Entropy.Read(random[:])
		id.Name = "rest-consumer-" + hex.EncodeToString(random[:])
	} else {
		holder, _ = a.Peers.Find(r, pathOf(id)) // a stopped peer must not prevent the replacement of its instances
	}
	if holder == nil {
		err = a.Consumers.Create(id, options)
	}
	switch {
	case holder != nil, errors.Is(err, consumer.ErrExists):
		return wire.Errorf(wire.InstanceExists, "The group %s already has the consumer instance %s.", id.Group, id.Name)
	case err != nil:
		return err
	}
	return r.Reply(http.StatusOK, object{"instance_id": id.Name, "base_uri": r.BaseURL() + pathOf(id)})
}

func (a *API) delete(r *wire.Request, in *consumer.Instance) error {
	return r.Done(a.Consumers.Delete(r.Context(), in))
}

func (a *API) poll(r *wire.Request, in *consumer.Instance) error {
	if r.Method == http.MethodHead {
		return wire.Errorf(http.StatusMethodNotAllowed, "A HEAD request would discard the records.")
	}
	if named, _ := accepted(r.Header); len(named) > 0 && !slices.Contains(named, in.Format) {
		return wire.Errorf(wire.WrongFormat, "The consumer instance has the format %s, but the Accept header requests %s.", in.Format.Lower(), named[0].Lower())
	}
	timeoutMs, timeoutErr := queryNumber(r, "timeout", in.Timeout.Milliseconds())
	maxBytes, bytesErr := queryNumber(r, "max_bytes", a.PollBytesMax)
	_, bodyErr := r.ReadBody() // the server notices a disconnected client only after the end of the body
	if err := cmp.Or(timeoutErr, bytesErr, bodyErr); err != nil {
		return err
	}
	r.MediaType = vendorPrefix + "." + in.Format.Lower() + ".v2+json"
	r.SetHeader("Cache-Control", "no-store")
	return in.Poll(r, a.Registry, pollTimeout(timeoutMs), min(maxBytes, a.PollBytesMax))
}

// queryNumber returns a query parameter, or fallback if it is missing or not positive.
func queryNumber(r *wire.Request, name string, fallback int64) (int64, error) {
	n, err := strconv.ParseInt(cmp.Or(r.URL.Query().Get(name), "0"), 10, 64)
	if err != nil {
		return 0, wire.Errorf(http.StatusBadRequest, "The parameter %s must be an integer.", name)
	}
	return cmp.Or(max(n, 0), fallback), nil
}
