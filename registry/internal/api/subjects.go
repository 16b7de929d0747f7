package api

import (
	"github.com/moldau/moldau/registry/internal/store"
)

func (c *call) filter() store.Filter {
	switch {
	case c.on("deletedOnly"):
		return store.DeletedOnly
	case c.on("deleted"):
		return store.WithDeleted
	}
	return store.Live
}

func listSubjects(c *call) (any, error) {
	prefix := store.AllContexts
	if c.query().Has("subjectPrefix") {
		prefix = c.query().Get("subjectPrefix")
	}
	subjects, err := c.permitted(c.api.Store.Subjects(prefix, c.filter()))
	if err != nil {
		return nil, err
	}
	return page(c, subjects, 0)
}

// lookUp checks whether a schema is registered under a subject.
func lookUp(c *call) (any, error) {
	candidate, err := c.candidate()
	if err != nil {
		return nil, err
	}
	var found *store.Schema
	err = c.parsing(c.api.Store.CheckBytes(&candidate, nil), func() (err error) {
		found, err = c.api.Store.FindAnywhere(candidate, c.on("deleted"))
		return err
	})
	if err == nil {
		found, err = c.visible(found)
	}
	if err != nil {
		return nil, err
	}
	if found == nil {
		return nil, c.api.Store.SchemaNotFound(candidate.Subject, c.on("deleted"))
	}
	return c.entity(found)
}

// latestWithMetadata returns the latest version whose metadata has all the given properties.
func latestWithMetadata(c *call) (any, error) {
	keys, values := c.query()["key"], c.query()["value"]
	filter := store.Live
	if c.on("deleted") {
		filter = store.WithDeleted
	}
	versions := c.api.Store.Versions(c.subject(), filter)
	for i := len(versions) - 1; i >= 0; i-- {
		has := versions[i].Metadata != nil && versions[i].Metadata.Properties != nil
		for k := range min(len(keys), len(values)) {
			if has {
				value, there := versions[i].Metadata.Properties[keys[k]]
				has = there && value == values[k]
			}
		}
		if has {
			return c.entity(versions[i])
		}
	}
	return nil, c.api.Store.SchemaNotFound(c.subject(), c.on("deleted"))
}

func deleteSubject(c *call) (any, error) {
	versions := []int32{}
	err := c.api.Core.Change(c.Context(), func() (records []store.Record, err error) {
		versions, records, err = c.api.Store.DeleteSubject(c.subject(), c.on("permanent"))
		return records, err
	})
	return versions, err
}
