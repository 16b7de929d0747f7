package tables

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"github.com/google/uuid"

	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

const (
	// tablesMax is the number of tables that the catalog can hold.
	tablesMax = 10_000
	// commitsMax is how often a commit is applied again because the table has changed.
	commitsMax = 10
)

// loadResult is the response that describes a table.
type loadResult struct {
	File     string            `json:"metadata-location"`
	Metadata json.RawMessage   `json:"metadata"`
	Config   map[string]string `json:"config"`
}

func resultOf(t *table, metadata []byte) loadResult {
	return loadResult{t.File, metadata, map[string]string{}}
}

func (c *Catalog) load(ctx context.Context, t *table) (loadResult, error) {
	data, err := c.Store.Get(ctx, t.File)
	if err == nil && !json.Valid(data) {
		err = errors.New(errInvalidFile.Error() + ": " + t.File)
	}
	return resultOf(t, data), err
}

// writable returns a table that a connector may change.
func (c *Catalog) writable(ctx context.Context, connector, name string) (*table, error) {
	if err := c.requireOwnership(ctx); err != nil {
		return nil, err
	}
	switch t := c.state.named(name); {
	case t == nil:
		return nil, noTable(name)
	case t.Dropped:
		return nil, forbidden("table %s is being dropped: to complete that, run 'moldau table drop' again", name)
	case t.Connector != connector && IsReserved(name) && ownsReserved(connector, name):
		return nil, forbidden("table %s holds a deleted topic with a similar name: run 'moldau table drop %[1]s'", name)
	case t.Connector != connector:
		return nil, forbidden("table %s belongs to another connector: choose another name", name)
	default:
		return t, nil
	}
}

// IsReserved reports whether a name is in a namespace that holds the tables of topics.
func IsReserved(name string) bool {
	first, _, _ := strings.Cut(name, ".")
	return strings.EqualFold(first, "topics") || strings.EqualFold(first, "errors")
}

// ownsReserved reports whether a reserved name is one of the two tables of a connector's topic.
func ownsReserved(connector, name string) bool {
	topic, isManaged := topictable.TopicOf(connector)
	return isManaged && (name == topictable.Table(topic) || name == topictable.ErrorTable(topic))
}

// create creates a table for a connector.
func (c *Catalog) create(ctx context.Context, connector, namespace string, request creation) (version, error) {
	if IsReserved(namespace) && !ownsReserved(connector, namespace+"."+request.Name) {
		return version{}, invalid("the namespaces topics and errors are reserved")
	}
	m, err := newMetadata(request, c.Clock.Wall())
	if err == nil {
		err = c.requireOwnership(ctx)
	}
	if err != nil {
		return version{}, err
	}
	random := c.random()
	m.UUID = uuid.NewSHA1(uuid.Nil, random[:]).String()
	m.Location = c.tableLocation(m.UUID)
	m.Properties[nameProperty] = namespace + "." + request.Name
	m.Properties[connectorProperty] = connector
	return c.publish(ctx, m, 0, func() error {
		if name := m.Properties[nameProperty]; c.state.named(name) != nil {
			return conflict("table %s exists", name)
		}
		if len(c.state.all()) >= tablesMax {
			return invalid("the catalog has %d tables, which is its limit", tablesMax)
		}
		return nil
	})
}

// commit applies a connector's change to the table's current version.
func (c *Catalog) commit(ctx context.Context, connector, name string, request change) (version, error) {
	errMoved := conflict("other tasks change the table too often")
	for range commitsMax {
		base, err := c.writable(ctx, connector, name)
		if err != nil {
			return version{}, err
		}
		m, err := c.getMetadata(ctx, base.File)
		if err != nil {
			return version{}, err
		}
		m.bind(base.Topics) // a recovery may have changed them
		obsolete, err := m.apply(request, base.File, c.Clock.Wall())
		if err != nil {
			return version{}, err
		}
		result, err := c.publish(ctx, m, base.Version+1, func() error {
			if c.state.withUUID(base.UUID) != base {
				return errMoved
			}
			return nil
		})
		if err == nil {
			c.discard(ctx, obsolete...)
		}
		if !errors.Is(err, errMoved) {
			return result, err
		}
	}
	return version{}, errMoved
}

// publish stores metadata, and makes it current if check accepts the latest state.
func (c *Catalog) publish(ctx context.Context, m *metadata, number int64, check func() error) (version, error) {
	t, err := c.putMetadata(ctx, m, number)
	if err != nil {
		return version{}, err
	}
	isProposed := false
	err = c.write(ctx, func() ([]journal.Entry, error) {
		if current := c.state.withUUID(t.UUID); current != nil && current.File == t.File {
			return nil, nil
		}
		if err := check(); err != nil {
			return nil, err
		}
		isProposed = true
		return []journal.Entry{t.entry()}, nil
	})
	if err != nil && !isProposed {
		c.discard(ctx, t.File)
	}
	return version{t, m}, err
}
