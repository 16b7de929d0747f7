package service

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
)

// Connectors authorizes requests for the connectors of a Connect cluster. The SQL service applies the same rules as
// the workers, because a worker may not authenticate its callers.
type Connectors struct{ resources Resources }

// ConnectorsOf returns the Connectors of the Connect cluster with a config topic.
func ConnectorsOf(configTopic string) Connectors {
	return Connectors{Resources{Topic: configTopic, Prefix: configTopic + "/"}}
}

// ErrUnlistedTopics rejects a configuration whose topics cannot be authorized.
var ErrUnlistedTopics = errors.New("list the connector's topics in the property topics, without references: " +
	"only a user who administers the Connect cluster may use topics.regex")

// Administers reports whether the caller may change all connectors and see their secrets.
func (c Connectors) Administers(ctx context.Context) (bool, error) {
	return c.resources.Unrestricted(ctx, acl.Write)
}

// RequireAdministrator returns a *DeniedError unless the caller administers the Connect cluster.
func (c Connectors) RequireAdministrator(ctx context.Context) error {
	return requireTopics(ctx, acl.Write, []string{c.resources.Topic})
}

// Visible returns the connectors that the caller may see. Each permission to change a connector includes that.
func (c Connectors) Visible(ctx context.Context, names []string) ([]string, error) {
	all, err := c.resources.Unrestricted(ctx, acl.Read)
	if all || err != nil {
		return names, err
	}
	return c.resources.Permitted(ctx, names, acl.Read, acl.Write, acl.Alter, acl.Delete)
}

// List is like Visible, but returns a *DeniedError if the caller may see neither a connector nor the workers.
func (c Connectors) List(ctx context.Context, names []string) ([]string, error) {
	visible, err := c.Visible(ctx, append([]string{""}, names...))
	if err != nil {
		return nil, err
	}
	if len(visible) == 0 {
		return nil, c.resources.DeniedAll(ctx, acl.Read)
	}
	return slices.DeleteFunc(visible, func(name string) bool { return name == "" }), nil
}

// Require returns a *DeniedError unless the caller may perform an operation on a connector. Read shows it, Alter
// changes its state or offsets, Write configures it, and Delete deletes it. The empty name stands for the workers.
func (c Connectors) Require(ctx context.Context, op acl.Operation, name string) error {
	if op == acl.Read {
		visible, err := c.Visible(ctx, []string{name})
		if len(visible) > 0 || err != nil {
			return err
		}
		return c.resources.Denied(ctx, op, name)
	}
	all, err := c.Administers(ctx)
	if all || err != nil {
		return err
	}
	return c.resources.Require(ctx, op, name)
}

// RequireTopics checks the topics that a configuration consumes, and its dead letter queue. The connector uses
// the worker's user, which may also read the config topic.
func (c Connectors) RequireTopics(ctx context.Context, config map[string]string) error {
	all, err := c.Administers(ctx)
	if all || err != nil {
		return err
	}
	consumed, deadLetters := config["topics"], config["errors.deadletterqueue.topic.name"]
	if config["topics.regex"] != "" || strings.Contains(consumed+deadLetters, "${") {
		return ErrUnlistedTopics
	}
	err = requireTopics(ctx, acl.Read, splitTopics(consumed))
	if err != nil {
		return err
	}
	return requireTopics(ctx, acl.Write, splitTopics(deadLetters))
}

func splitTopics(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }
