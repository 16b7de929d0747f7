package tables

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// Tasks describes the tasks that write the tables of topics.
type Tasks interface {
	// Topics returns the topics that have such a task.
	Topics() []string
	// Describe returns the task of each of those topics.
	Describe(ctx context.Context, topics []string) map[string]connectclient.TableTask
}

// Tables describes all tables, as far as this worker has read the catalog's topic.
func (c *Catalog) Tables() []connectclient.Table { return c.describe(c.state.all()) }

// Has reports whether a table exists, as far as this worker has read the catalog's topic.
func (c *Catalog) Has(uuid string) bool {
	t := c.state.withUUID(uuid)
	return t != nil && !t.Dropped
}

func (c *Catalog) describe(tables []*table) []connectclient.Table {
	out := []connectclient.Table{}
	for _, t := range tables {
		out = append(out, connectclient.Table{
			Name: t.Name, Connector: t.Connector, Topics: append([]string{}, topicsOf([]*table{t})...),
			Location: c.tableLocation(t.UUID), Rows: t.Rows, DataFiles: t.DataFiles, Bytes: t.Bytes,
			MissingOffsets: t.MissingOffsets, UpdatedMs: t.UpdatedMs, Dropped: t.Dropped,
		})
	}
	return out
}

func (c *Catalog) describeTables(r *http.Request) (any, error) {
	ctx := r.Context()
	if err := c.refresh(ctx); err != nil {
		return nil, err
	}
	tables, err := c.visible(ctx, c.state.all())
	out := c.describe(tables)
	if err != nil || c.cluster.Tasks == nil {
		return out, err
	}
	return c.cluster.withTasks(ctx, out)
}

// withTasks adds the tasks of the caller's topics to their tables. It also lists a table that does not exist yet,
// because its task may have failed.
func (c Cluster) withTasks(ctx context.Context, out []connectclient.Table) ([]connectclient.Table, error) {
	topics, err := c.readableTopics(ctx, c.Tasks.Topics())
	if err != nil {
		return nil, err
	}
	tasks := c.Tasks.Describe(ctx, topics)
	for _, topic := range topics {
		name, task := topictable.Table(topic), tasks[topic]
		at := slices.IndexFunc(out, func(t connectclient.Table) bool { return t.Name == name })
		if at < 0 {
			at, out = len(out), append(out, connectclient.Table{Name: name, Topics: []string{topic}})
		}
		out[at].Connector, out[at].Task = task.Connector, &task
	}
	slices.SortStableFunc(out, func(a, b connectclient.Table) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}
