package bigquery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
)

// queryRequestsMax is the maximum number of requests for the result of a query. Each request waits
// for up to ten seconds.
const queryRequestsMax = 100

// api is a client of the REST API and the Storage Write API. A table is named dataset.table.
type api struct {
	*hosted.Client
	project, dataset string
	rest, storage    string // URLs
	// region is the location of queries. It may be empty if they name a table.
	region string
}

func newAPI(ctx context.Context, c *sdk.Config) (*api, error) {
	a := &api{
		Client: hosted.NewClient("BigQuery", c.Millis("requestTimeoutMs")), project: c.Text("project"), dataset: c.Text("defaultDataset"),
		rest:    strings.TrimRight(c.Text("bigQueryEndpoint"), "/") + "/bigquery/v2/",
		storage: strings.TrimRight(c.Text("storageWriteEndpoint"), "/") + "/google.cloud.bigquery.storage.v1.BigQueryWrite/",
	}
	a.Explain = explain
	return a, a.authenticate(ctx, c)
}

func explain(body []byte) (reason, message string) {
	var response struct {
		Error struct {
			Message string
			Errors  []struct{ Reason string }
		}
	}
	if json.Unmarshal(body, &response) == nil && len(response.Error.Errors) > 0 {
		reason = response.Error.Errors[0].Reason
	}
	return reason, response.Error.Message
}

// path returns the resource name of a table.
func (a *api) path(table string) string {
	dataset, name, _ := strings.Cut(table, ".")
	return "projects/" + a.project + "/datasets/" + dataset + "/tables/" + name
}

// call sends a request for a resource. BigQuery reports rate limits with status 403.
func (a *api) call(ctx context.Context, method, path string, header http.Header, body, result any) error {
	err := a.JSON(ctx, hosted.Request{Method: method, URL: a.rest + path, Header: header, Body: body}, result)
	switch hosted.AsError(err).Code {
	case "rateLimitExceeded", "jobRateLimitExceeded", "backendError", "jobBackendError", "internalError", "jobInternalError":
		return sdk.Retriable(err)
	}
	return err
}

// location returns the location of the default dataset.
func (a *api) location(ctx context.Context) (string, error) {
	var dataset struct{ Location string }
	err := a.call(ctx, http.MethodGet, "projects/"+a.project+"/datasets/"+a.dataset, nil, nil, &dataset)
	return dataset.Location, err
}

// queryResult is one page of the result of a query.
type queryResult struct {
	JobComplete  *bool
	JobReference struct{ JobID, Location string }
	PageToken    string
	Rows         []struct{ F []struct{ V string } }
}

// query runs a query whose parameter @routes is an array of strings, and returns all rows.
func (a *api) query(ctx context.Context, text string, routes []string) (rows [][]string, err error) {
	request := map[string]any{"query": text, "useLegacySql": false, "useQueryCache": false}
	if a.region != "" {
		request["location"] = a.region
	}
	if routes != nil {
		values := make([]map[string]string, len(routes))
		for i, route := range routes {
			values[i] = map[string]string{"value": route}
		}
		request["parameterMode"], request["queryParameters"] = "NAMED", []any{map[string]any{
			"name": "routes", "parameterType": map[string]any{"type": "ARRAY", "arrayType": map[string]string{"type": "STRING"}}, "parameterValue": map[string]any{"arrayValues": values},
		}}
	}
	var page queryResult
	err = a.call(ctx, http.MethodPost, "projects/"+a.project+"/queries", nil, request, &page)
	job := page.JobReference
	for range queryRequestsMax {
		if err != nil {
			return nil, err
		}
		if page.JobComplete == nil {
			return nil, sdk.Retriable(errors.New("the response to a query has no job status"))
		}
		for _, row := range page.Rows {
			cells := make([]string, len(row.F))
			for i, cell := range row.F {
				cells[i] = cell.V
			}
			rows = append(rows, cells)
		}
		if *page.JobComplete && page.PageToken == "" {
			return rows, nil
		}
		next := url.Values{"location": {job.Location}}
		if page.PageToken != "" {
			next.Set("pageToken", page.PageToken)
		}
		page = queryResult{}
		err = a.call(ctx, http.MethodGet, "projects/"+a.project+"/queries/"+url.PathEscape(job.JobID)+"?"+next.Encode(), nil, nil, &page)
	}
	return nil, sdk.Retriable(fmt.Errorf("the query job %s did not complete", job.JobID))
}
