package postgres

import (
	"context"
	"errors"

	"github.com/moldau/moldau/connect/sdk"
)

// Source returns the connector that captures changes from PostgreSQL.
func Source() *sdk.Connector {
	return &sdk.Connector{
		Name: "postgres-source", Classes: []string{"io.debezium.connector.postgresql.PostgresConnector"}, Kind: sdk.Source,
		Paths:  paths,
		About:  "captures changes to PostgreSQL tables as Debezium events",
		Config: keys(), NoEffect: noEffect(), Accepts: accepts,
		Always: map[string]string{
			"hstore.handling.mode": "json", "flush.lsn.source": "true", "field.name.adjustment.mode": "none", "schema.refresh.mode": "columns_diff",
			"skip.messages.without.change": "false", "event.processing.failure.handling.mode": "fail",
			"topic.naming.strategy": "io.debezium.schema.SchemaTopicNamingStrategy", "errors.max.retries": "-1",
		},
		Check:      func(ctx context.Context, c *sdk.Config) []sdk.Problem { return check(ctx, c).Problems },
		Warn:       func(ctx context.Context, c *sdk.Config) []sdk.Problem { return check(ctx, c).Warnings },
		OpenSource: openSource,
	}
}

func openSource(ctx context.Context, t *sdk.Task) (sdk.SourceTask, error) {
	s, problem := newSource(t)
	if problem != nil {
		return nil, errors.New(problem.Key + ": " + problem.Text)
	}
	if err := s.open(ctx); err != nil {
		denied := errorCode(err) == "42501"
		err = errors.Join(classify(err), s.Close())
		if denied { // check reports the statement that grants the privilege
			if wrong := check(ctx, t.Config).Problems; len(wrong) > 0 {
				return nil, errors.New(wrong[0].Text)
			}
		}
		return nil, err
	}
	return s, nil
}
