package connectclient

import (
	"context"
	"net/http"
	"strconv"

	"github.com/moldau/moldau/internal/httpclient/jsonapi"
)

// Table describes a table in the built-in Iceberg catalog.
type Table struct {
	Name      string   `json:"name"`
	Connector string   `json:"connector"`
	Topics    []string `json:"topics"`
	Location  string   `json:"location"`
	// DataFiles and Bytes describe the current snapshot.
	DataFiles int64 `json:"dataFiles"`
	Bytes     int64 `json:"bytes"`
	UpdatedMs int64 `json:"updatedMs"`
	// Dropped means that the deletion of the table's files has not completed.
	Dropped bool `json:"dropped"`
}

// Recovery is the result of RecoverTables.
type Recovery struct {
	Tables   []string `json:"tables"`
	Warnings []string `json:"warnings,omitempty"`
}

// Tables returns the tables that the caller may see, in the order of their names.
func (c *Client) Tables(ctx context.Context) (tables []Table, err error) {
	err = c.call(ctx, http.MethodGet, "/tables", nil, &tables)
	return tables, err
}

// DropTable deletes a table and its files.
func (c *Client) DropTable(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, jsonapi.Path("tables", name), nil, nil)
}

// RecoverTables makes the cluster the owner of its warehouse, and finds the tables in it. With rebind, the
// tables then belong to the current topics that have the names of their topics.
func (c *Client) RecoverTables(ctx context.Context, rebind bool) (result Recovery, err error) {
	err = c.call(ctx, http.MethodPost, "/tables/recover?rebind="+strconv.FormatBool(rebind), nil, &result)
	return result, err
}
