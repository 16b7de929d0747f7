package tables

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
)

// recoverTables makes this cluster the owner of the warehouse, and rebuilds the topic from the metadata
// files. It deletes nothing. With rebind, the tables belong to the current topics with their names.
func (c *Catalog) recoverTables(ctx context.Context, rebind bool) (report connectclient.Recovery, err error) {
	if isDrill, err := c.cluster.IsDrill(ctx); err != nil {
		return report, err
	} else if isDrill {
		return report, forbidden("this cluster is a drill, so the original cluster keeps the warehouse")
	}
	if err := c.cluster.Log.Barrier(ctx); err != nil {
		return report, err
	}
	if _, err := c.survey(ctx, &connectclient.Recovery{}); err != nil { // such a failure must not stop the owner
		return report, err
	}
	next := c.newOwner()
	if err := c.storeOwner(ctx, next); err != nil { // stops the commits of all clusters
		return report, err
	}
	err = c.write(ctx, func() ([]journal.Entry, error) {
		report = connectclient.Recovery{Tables: []string{}}
		found, err := c.survey(ctx, &report)
		if err == nil && rebind {
			err = c.rebind(ctx, found)
		}
		entries := []journal.Entry{entryOf(ownerKey, ownerRecord{next, true})}
		for _, t := range c.state.all() {
			if !t.Dropped && !slices.ContainsFunc(found, func(other *table) bool { return other.UUID == t.UUID }) {
				report.Warnings = append(report.Warnings, fmt.Sprintf("table %s is not in the warehouse", t.Name))
				entries = append(entries, t.tombstone())
			}
		}
		for _, t := range found {
			report.Tables = append(report.Tables, t.Name)
			entries = append(entries, t.entry())
		}
		return entries, err
	})
	if err == nil {
		c.Logger.Warn("recovered the warehouse", "tables", len(report.Tables), "warnings", report.Warnings)
	}
	return report, err
}

// survey returns the newest version of each table in the warehouse.
func (c *Catalog) survey(ctx context.Context, report *connectclient.Recovery) (found []*table, err error) {
	files, err := c.metadataFiles(ctx)
	if err != nil {
		return nil, err
	}
	byUUID := map[string][]metadataFile{}
	for _, f := range files {
		byUUID[f.uuid] = append(byUUID[f.uuid], f)
	}
	for _, id := range slices.Sorted(maps.Keys(byUUID)) {
		known := c.state.withUUID(id)
		if known != nil && known.Dropped {
			continue
		}
		t, err := c.newest(ctx, byUUID[id], known, report)
		if err != nil {
			return nil, err
		}
		if t != nil && (t.Version > 0 || known != nil) { // a failed creation leaves version 0, which has no rows
			found = append(found, t)
		}
	}
	slices.SortStableFunc(found, func(a, b *table) int { return cmp.Compare(a.Name, b.Name) })
	for i := 1; i < len(found); i++ {
		if a, b := found[i-1], found[i]; a.Name == b.Name {
			return nil, invalid("two tables have the name %s: move the directory of %s or of %s away",
				a.Name, a.File, b.File)
		}
	}
	return found, nil
}

// newest returns the highest valid version among the files of a table, or nil. That version may not have been
// committed. It is still consistent, because it holds the positions of its rows. If a failed commit has left
// a file with the same version, the topic decides, and otherwise the time.
func (c *Catalog) newest(
	ctx context.Context, files []metadataFile, known *table, report *connectclient.Recovery,
) (best *table, err error) {
	slices.SortFunc(files, func(a, b metadataFile) int {
		return cmp.Or(cmp.Compare(b.version, a.version), cmp.Compare(a.location, b.location))
	})
	for _, f := range files {
		if best != nil && f.version < best.Version {
			break
		}
		m, err := c.getMetadata(ctx, f.location)
		if errors.Is(err, errInvalidFile) {
			report.Warnings = append(report.Warnings, err.Error())
			continue
		} else if err != nil {
			return nil, err
		}
		if m.Location != c.tableLocation(f.uuid) {
			return nil, invalid("%s describes a table in %s: a warehouse cannot move", f.location, m.Location)
		}
		if known != nil && known.File == f.location {
			current := *known
			return &current, nil
		}
		if best == nil || m.LastUpdatedMs > best.UpdatedMs {
			best = tableOf(m, f.version, f.location)
		}
	}
	return best, nil
}

func (c *Catalog) rebind(ctx context.Context, tables []*table) error {
	ids, err := c.cluster.TopicIDs(ctx, topicsOf(tables))
	for _, t := range tables {
		t.Topics = maps.Clone(t.Topics)
		for topic := range t.Topics { //det:ok the topics are independent
			if id, exists := ids[topic]; exists {
				t.Topics[topic] = digestOf(id)
			}
		}
	}
	return err
}
