package debezium

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
)

func TestAppendRemoved(t *testing.T) {
	config, _ := sdk.NewConfig([]sdk.Key{
		{Name: "topic.prefix", Default: "shop"}, {Name: "topic.delimiter", Default: "."},
		{Name: "heartbeat.topics.prefix", Default: "shop.heartbeat"},
	}, nil)
	task := &sdk.Task{
		Config: config, Logger: slog.New(slog.DiscardHandler),
		EarlierRecords: func(context.Context, string) (sdk.Writer, error) { return sdk.OwnWriter, nil },
		UsedTopics: func() []string {
			return []string{
				"shop", "shop.transaction", "shop.heartbeat.shop", "shops.public.t", "shop.public.t",
				"shop.public.gone", "shop.eu.public.t",
			}
		},
	}
	truncate := func(space, table string) ([]sdk.Record, error) {
		return []sdk.Record{{Topic: Topic(config, space, table), Truncate: &sdk.Truncate{}}}, nil
	}
	out, err := AppendRemoved(t.Context(), task, nil, map[string]bool{"shop.public.t": true}, truncate)
	var got string
	for _, r := range out {
		got += fmt.Sprintf("%s shared=%t;", r.Topic, r.Truncate.Shared)
	}
	if err != nil || got != "shop.public.gone shared=true;shop.eu.public.t shared=true;" {
		t.Errorf("got %s, %v", got, err)
	}
}
