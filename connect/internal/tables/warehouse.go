package tables

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/google/uuid"
)

const metadataSuffix = ".metadata.json"

func (c *Catalog) ownerDirectory() string { return c.Warehouse + "/owner/" }
func (c *Catalog) ownerFile() string      { return c.ownerDirectory() + "owner.json" }

func (c *Catalog) catalogDirectory() string { return c.Warehouse + "/catalog/" }

func (c *Catalog) tableLocation(id string) string { return c.Warehouse + "/tables/" + id }

// metadataFile describes the name of a metadata file. The file is not necessarily committed.
type metadataFile struct {
	location, uuid string
	version        int64
}

// metadataFiles lists the metadata files of all tables, and ignores other files.
func (c *Catalog) metadataFiles(ctx context.Context) (files []metadataFile, err error) {
	locations, err := c.Store.List(ctx, c.catalogDirectory())
	for _, location := range locations {
		id, name, _ := strings.Cut(strings.TrimPrefix(location, c.catalogDirectory()), "/")
		number, _, _ := strings.Cut(name, "-")
		version, invalid := strconv.ParseInt(number, 10, 64)
		if invalid == nil && uuid.Validate(id) == nil && strings.HasSuffix(name, metadataSuffix) {
			files = append(files, metadataFile{location, id, version})
		}
	}
	return files, err
}

// putMetadata stores a version of a table, and returns its record.
func (c *Catalog) putMetadata(ctx context.Context, m *metadata, version int64) (*table, error) {
	data, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	file := fmt.Sprintf("%s%s/%05d-%x%s", c.catalogDirectory(), m.UUID, version, c.random(), metadataSuffix)
	return tableOf(m, version, file), c.Store.Put(ctx, file, data)
}

// errInvalidFile reports a metadata file that is incomplete or damaged.
var errInvalidFile = errors.New("the metadata file is invalid")

func (c *Catalog) getMetadata(ctx context.Context, file string) (*metadata, error) {
	data, err := c.Store.Get(ctx, file)
	if err != nil {
		return nil, err
	}
	m := &metadata{}
	if json.Unmarshal(data, m) != nil || m.Properties == nil || m.Refs == nil || len(m.Schemas) == 0 {
		return nil, fmt.Errorf("%w: %s", errInvalidFile, file)
	}
	return m, nil
}

// discard deletes metadata files that no record names. A later verification repeats a failed deletion.
func (c *Catalog) discard(ctx context.Context, files ...string) {
	if err := c.Store.Remove(ctx, files); err != nil && ctx.Err() == nil {
		c.Logger.Warn("cannot delete the old metadata files of a table", "error", err)
	}
}
