package apiv3

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/wire"
)

type configChange struct {
	Name      string     `json:"name"`
	Value     *wire.Text `json:"value"`
	Operation string     `json:"operation"`
}

func (c *call) apply(r admin.ConfigResource, validateOnly bool, given []configChange) error {
	var changes []kadm.AlterConfig
	for _, change := range given {
		switch operation := strings.ToUpper(cmp.Or(change.Operation, "SET")); {
		case operation == "DELETE":
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: change.Name})
		case operation == "SET" && change.Value != nil:
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: change.Name, Value: (*string)(change.Value)})
		default:
			return badRequest("The change of %q needs the operation SET with a value, or the operation DELETE.", change.Name)
		}
	}
	if err := c.Admin().CheckOwners(c.Context(), changes, r); err != nil {
		return wire.Errorf(wire.KafkaBadRequest, "%v", err)
	}
	err := c.Admin().EditConfigs(c.Context(), r, changes, validateOnly)
	if errors.Is(err, admin.ErrMirrorOwns) {
		return wire.Errorf(wire.KafkaBadRequest, "%v", err)
	}
	return err
}

// alter changes the configs of the resource in the path.
func (c *call) alter(validateOnly bool, changes ...configChange) error {
	r, err := c.configResource()
	if err != nil {
		return err
	}
	if !validateOnly {
		service.Audit(c.Context(), "Config", r.String())
	}
	if name := c.PathValue("config"); name != "" && r.Type == kmsg.ConfigResourceTypeTopic {
		// The change reports the cause if the configs cannot be described.
		entries, err := c.Admin().DescribeConfigs(c.Context(), r)
		known := err != nil || slices.ContainsFunc(entries, func(e admin.ConfigEntry) bool { return e.Name == name })
		if err = c.apply(r, validateOnly, changes); !known && errors.Is(err, kerr.InvalidConfig) {
			return wire.Errorf(http.StatusNotFound, "%v", err)
		}
		return c.Done(err)
	}
	return c.Done(c.apply(r, validateOnly, changes))
}

func setConfig(c *call) error {
	body, err := decode[struct {
		Value *wire.Text `json:"value"`
	}](c)
	if err != nil {
		return err
	}
	return c.alter(false, configChange{Name: c.PathValue("config"), Value: body.Value})
}

func resetConfig(c *call) error {
	return c.alter(false, configChange{Name: c.PathValue("config"), Operation: "DELETE"})
}

func alterConfigs(c *call) error {
	body, err := decode[struct {
		Data         []configChange `json:"data"`
		ValidateOnly bool           `json:"validate_only"`
	}](c)
	if err != nil {
		return err
	}
	return c.alter(body.ValidateOnly, body.Data...)
}

func alterTopicsConfigs(c *call) error {
	body, err := decode[struct {
		Data []struct {
			Topic   string         `json:"topic_name"`
			Configs []configChange `json:"configs"`
		} `json:"data"`
		ValidateOnly bool `json:"validate_only"`
	}](c)
	if err != nil {
		return err
	}
	var names []string
	var failures []object
	for _, t := range body.Data {
		names = append(names, t.Topic)
		if err := c.apply(admin.TopicResource(t.Topic), body.ValidateOnly, t.Configs); err != nil {
			e := c.failure(err)
			failures = append(failures, object{"topic_name": t.Topic, "error_code": e.Code, "message": e.Message})
		}
	}
	if !body.ValidateOnly {
		service.Audit(c.Context(), "Config", "topic "+strings.Join(names, ","))
	}
	if failures == nil {
		return c.Done(nil)
	}
	return c.Reply(http.StatusMultiStatus, object{"failures": failures})
}
