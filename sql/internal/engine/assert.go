package engine

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/entity"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// assertPause is the delay between two checks of an assertion.
const assertPause = 100 * time.Millisecond

// assert repeats a check until it holds or the timeout passes. check returns what is not true, or "".
func (s *Session) assert(ctx context.Context, given *ast.Duration, byDefault string, check func(context.Context) (string, error)) error {
	timeout, clock := s.settings().Millis(byDefault), s.e.host.Clock
	if given != nil {
		timeout = time.Duration(given.Millis()) * time.Millisecond
	}
	for began := clock.Mono(); ; {
		attempt, cancel := context.WithTimeout(ctx, s.e.settings.Millis(setting.CommandTimeout))
		untrue, err := check(attempt)
		cancel()
		if err != nil || untrue == "" {
			return err
		}
		if clock.Mono().Sub(began) >= timeout || s.e.life.Err() != nil || !clock.Sleep(assertPause, ctx.Done()) {
			return classified{Untrue, sqlerr.New(sqlerr.Assertion, nil, "%s", untrue)}
		}
	}
}

func (s *Session) assertTopic(ctx context.Context, stmt *ast.AssertTopic) (entity.Entity, error) {
	if err := s.e.require(ctx, opDescribe, stmt.Topic); err != nil {
		return nil, err
	}
	result := &entity.AssertTopic{Head: entity.Head{Type: "assert_topic"}, Topic: stmt.Topic, Exists: !stmt.NotExists}
	return result, s.assert(ctx, stmt.Timeout, setting.AssertTopic, func(ctx context.Context) (string, error) {
		info, err := describeTopic(ctx, s.e.client, stmt.Topic)
		if err != nil || info.Exists == stmt.NotExists {
			return "the topic " + stmt.Topic + existence(info.Exists), err
		}
		for _, p := range stmt.With {
			actual, known := map[string]int{"PARTITIONS": int(info.Partitions), "REPLICAS": int(info.Replicas)}[strings.ToUpper(p.Name)]
			if !known {
				return "", sqlerr.New(sqlerr.Property, p, "ASSERT TOPIC can check only PARTITIONS and REPLICAS")
			}
			if want := ast.Format(p.Value); info.Exists && want != strconv.Itoa(actual) {
				return fmt.Sprintf("the topic %s has %d %s, not %s", stmt.Topic, actual, strings.ToLower(p.Name), want), nil
			}
		}
		return "", nil
	})
}

func existence(exists bool) string {
	if exists {
		return " exists"
	}
	return " does not exist"
}

func (s *Session) assertSchema(ctx context.Context, stmt *ast.AssertSchema) (entity.Entity, error) {
	if err := s.e.require(ctx, opDescribe); err != nil { // rejects a missing caller; the registry checks the ACLs
		return nil, err
	}
	result := &entity.AssertSchema{Head: entity.Head{Type: "assert_schema"}, ID: stmt.ID, Exists: !stmt.NotExists}
	what := "the schema"
	if stmt.Subject != "" {
		result.Subject, what = &stmt.Subject, what+" with the subject "+stmt.Subject
	}
	if stmt.ID != nil {
		what = fmt.Sprintf("%s with the ID %d", what, *stmt.ID)
	}
	return result, s.assert(ctx, stmt.Timeout, setting.AssertSchema, func(ctx context.Context) (string, error) {
		exists, err := s.e.schemaExists(ctx, stmt)
		if jsonapi.UnlessAbsent(err) != nil {
			return "", err
		}
		if exists == stmt.NotExists {
			return what + existence(exists), nil
		}
		return "", nil
	})
}

func (e *Engine) schemaExists(ctx context.Context, stmt *ast.AssertSchema) (bool, error) {
	if stmt.ID == nil {
		versions, err := e.registryClient().Versions(ctx, stmt.Subject, false)
		return len(versions) > 0, err
	}
	subjects, err := e.registryClient().SubjectsOf(ctx, int(*stmt.ID), "", false)
	return len(subjects) > 0 && (stmt.Subject == "" || slices.Contains(subjects, stmt.Subject)), err
}
