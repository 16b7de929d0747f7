package connectclient

import (
	"context"
	"net/http"
	"strconv"

	"github.com/moldau/moldau/internal/httpclient/jsonapi"
)

// Table describes a table in the built-in Iceberg catalog, or the table of a topic in an external catalog.
type Table struct {
	Name      string   `json:"name"`
	Connector string   `json:"connector"`
	Topics    []string `json:"topics"`
	// Catalog is the URL of an external catalog. Apart from the fields above, only Task is then set.
	Catalog string `json:"catalog,omitempty"`
	// Location is empty if the table of a topic does not exist yet.
	Location string `json:"location"`
	// Rows, DataFiles and Bytes describe the current snapshot.
	Rows      int64 `json:"rows"`
	DataFiles int64 `json:"dataFiles"`
	Bytes     int64 `json:"bytes"`
	UpdatedMs int64 `json:"updatedMs"`
	// Dropped means that the deletion of the table's files has not completed.
	Dropped bool `json:"dropped"`
	// MissingOffsets is the number of offsets that were deleted before the table of a topic received them.
	MissingOffsets int64 `json:"missingOffsets"`
	// Task is nil unless the table's topic has moldau.table.enable=true.
	Task *TableTask `json:"task,omitempty"`
}

// TableTask describes the task that writes the table of a topic.
type TableTask struct {
	Connector string `json:"connector"`
	State     string `json:"state"`
	// Problems has a line for each problem, or the cause of a failure.
	Problems string `json:"problems,omitempty"`
	// Lag is the number of offsets that the table has not received. It is nil if it is unknown.
	Lag *int64 `json:"lag"`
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
