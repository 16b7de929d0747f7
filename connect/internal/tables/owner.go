package tables

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/moldau/moldau/connect/internal/journal"
)

const recoverRemedy = "if this cluster replaces the previous one, run 'moldau table recover'"

// owner identifies the topic that describes a warehouse. A cluster writes to the warehouse only while the
// owner file and the topic agree. A restored or mirrored topic has the ID of another cluster.
type owner struct {
	Cluster   string `json:"cluster"`
	Warehouse string `json:"warehouse"`
	Token     string `json:"token"` // changes with each recovery
}

// ownerRecord is the owner in the catalog's topic.
type ownerRecord struct {
	owner
	// IsStored is false until a new warehouse has its owner file.
	IsStored bool `json:"stored"`
}

func (c *Catalog) newOwner() owner {
	return owner{Cluster: c.cluster.ID, Warehouse: c.Warehouse, Token: fmt.Sprintf("%x", c.random())}
}

// storedOwner returns the content of the owner file. It is nil if the file does not exist, and zero if it is invalid.
func (c *Catalog) storedOwner(ctx context.Context) (*owner, error) {
	data, err := c.Store.Get(ctx, c.ownerFile())
	if err != nil {
		if files, listErr := c.Store.List(ctx, c.ownerDirectory()); listErr == nil && len(files) == 0 {
			return nil, nil
		}
		if data, err = c.Store.Get(ctx, c.ownerFile()); err != nil { // another worker may just have stored it
			return nil, err
		}
	}
	stored := &owner{}
	if json.Unmarshal(data, stored) != nil {
		return &owner{}, nil
	}
	return stored, nil
}

func (c *Catalog) storeOwner(ctx context.Context, o owner) error {
	return c.Store.Put(ctx, c.ownerFile(), entryOf(ownerKey, o).Value)
}

// requireOwnership refreshes the state, and returns an error unless this cluster may change the warehouse.
func (c *Catalog) requireOwnership(ctx context.Context) error {
	if err := c.refresh(ctx); err != nil {
		return err
	}
	if !c.state.currentOwner().IsStored {
		if err := c.initialize(ctx); err != nil {
			return err
		}
	}
	stored, err := c.storedOwner(ctx)
	if err != nil {
		return err
	}
	switch recorded := c.state.currentOwner().owner; {
	case stored == nil:
		return forbidden("the warehouse %s has no owner file: all workers must have the same %s, on shared storage; "+
			"if its files are lost, run 'moldau table recover'", c.Warehouse, WarehouseSetting)
	case stored.Cluster != c.cluster.ID:
		return forbidden("the warehouse %s belongs to the cluster %q: %s", c.Warehouse, stored.Cluster, recoverRemedy)
	case *stored != recorded || stored.Warehouse != c.Warehouse:
		return c.errBehind()
	}
	if verified := c.verified.Load(); verified != nil && *verified == *stored {
		return nil
	}
	err = c.verify(ctx)
	if err == nil {
		c.verified.Store(stored)
	}
	return err
}

func (c *Catalog) errBehind() error {
	return forbidden("the topic %s does not describe the warehouse %s, "+
		"because one of them was lost, moved or restored: run 'moldau table recover'", c.Topic, c.Warehouse)
}

// initialize takes a warehouse that is empty. It leaves any other warehouse unchanged.
func (c *Catalog) initialize(ctx context.Context) error {
	stored, err := c.storedOwner(ctx)
	if err != nil {
		return err
	}
	if stored == nil {
		files, err := c.metadataFiles(ctx)
		if err != nil || len(files) > 0 {
			return err
		}
		err = c.write(ctx, func() ([]journal.Entry, error) {
			if c.state.currentOwner().Token != "" {
				return nil, nil
			}
			return []journal.Entry{entryOf(ownerKey, ownerRecord{owner: c.newOwner()})}, nil
		})
		record := c.state.currentOwner()
		if err != nil || record.IsStored || record.Cluster != c.cluster.ID {
			return err
		}
		stored = &record.owner
		if err := c.storeOwner(ctx, *stored); err != nil {
			return err
		}
	}
	if stored.Cluster != c.cluster.ID {
		return nil
	}
	return c.write(ctx, func() ([]journal.Entry, error) {
		if record := c.state.currentOwner(); record.IsStored || record.owner != *stored {
			return nil, nil
		}
		return []journal.Entry{entryOf(ownerKey, ownerRecord{*stored, true})}, nil
	})
}

// verify returns an error if the warehouse has commits that the topic lacks. The next version of a table
// is no evidence, because each commit stores its file first. verify also deletes the files of failed commits.
func (c *Catalog) verify(ctx context.Context) error {
	before := map[string]bool{}
	for _, t := range c.state.all() {
		before[t.UUID] = true
	}
	files, err := c.metadataFiles(ctx)
	if err == nil {
		err = c.cluster.Log.Barrier(ctx)
	}
	if err != nil {
		return err
	}
	var obsolete []string
	for _, f := range files {
		switch t := c.state.withUUID(f.uuid); {
		case t == nil && (f.version == 0 || before[f.uuid]): // the table is being created, or was just dropped
		case t == nil || f.version > t.Version+1:
			return c.errBehind()
		case f.version < t.Version-previousFilesMax:
			obsolete = append(obsolete, f.location)
		}
	}
	c.discard(ctx, obsolete...)
	return nil
}
