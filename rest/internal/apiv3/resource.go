package apiv3

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"net/http"

	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/rest/internal/wire"
)

// call is a request for this proxy's cluster.
type call struct {
	*wire.Request
	api     *API
	cluster string
}

type object = map[string]any

// location is the URL and the resource name of a resource.
type location struct{ url, name string }

func (c *call) root() location {
	return location{c.BaseURL() + "/v3", "crn://" + c.api.Authority}.child("clusters", "kafka", c.cluster)
}

func (c *call) brokerAt(id any) location     { return c.root().child("brokers", "broker", id) }
func (c *call) topicAt(name string) location { return c.root().child("topics", "topic", name) }
func (c *call) groupAt(name string) location {
	return c.root().child("consumer-groups", "consumer-group", name)
}

func (l location) child(collection, kind string, id any) location {
	text := fmt.Sprint(id)
	return location{l.url + jsonapi.Path(collection, text), l.name + "/" + kind + "=" + text}
}

func (l location) partition(number int32) location { return l.child("partitions", "partition", number) }
func (l location) consumer(id string) location     { return l.child("consumers", "consumer", id) }
func (l location) single(name string) location {
	return location{l.url + "/" + name, l.name + "/" + name}
}
func (l location) link(suffix string) object { return object{"related": l.url + suffix} }

// resource adds the fields that all resources have.
func (c *call) resource(kind string, at location, fields object) object {
	about := object{"self": at.url}
	if at.name != "" {
		about["resource_name"] = at.name
	}
	fields["kind"], fields["metadata"], fields["cluster_id"] = kind, about, c.cluster
	return fields
}

// selects reports whether a path parameter is absent or has a value.
func (c *call) selects(parameter string, value any) bool {
	given := c.PathValue(parameter)
	return given == "" || given == fmt.Sprint(value)
}

// finder passes the resources that the path parameters select to found. It serves a collection and its elements.
type finder func(c *call, found func(object)) error

// list encodes each resource immediately, because a collection can have millions of fields.
func list(kind string, find finder) func(*call) error {
	return func(c *call) error {
		var data []jsontext.Value
		var failure error
		err := find(c, func(resource object) {
			if failure == nil {
				text, err := wire.Marshal(resource)
				data, failure = append(data, text), cmp.Or(err, c.Charge(int64(len(text))))
			}
		})
		if err := cmp.Or(err, failure); err != nil {
			return err
		}
		return c.Reply(http.StatusOK, object{"kind": kind + "List", "metadata": object{"self": c.BaseURL() + c.URL.RequestURI(), "next": nil}, "data": data})
	}
}

func one(find finder) func(*call) error {
	return func(c *call) error {
		var only object
		if err := find(c, func(resource object) { only = resource }); err != nil {
			return err
		}
		if only == nil {
			return notFound("resource", c.URL.Path)
		}
		return c.Reply(http.StatusOK, only)
	}
}

func notFound(kind, name string) error {
	return wire.Errorf(http.StatusNotFound, "The %s %s does not exist.", kind, name)
}

func badRequest(format string, args ...any) error {
	return wire.Errorf(http.StatusBadRequest, format, args...)
}

// decode reads a required body.
func decode[T any](c *call) (*T, error) {
	var body *T
	err := c.Decode(&body)
	if err == nil && body == nil {
		return nil, errEmptyBody()
	}
	return body, asBadRequest(err)
}

func errEmptyBody() error { return wire.Errorf(wire.InvalidPayload, "The request needs a JSON body.") }

// asBadRequest gives an unknown field the status that this API uses.
func asBadRequest(err error) error {
	if err != nil && wire.ErrorOf(err).Code == http.StatusUnprocessableEntity {
		return badRequest("%v", err)
	}
	return err
}
