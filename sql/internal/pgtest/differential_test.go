package pgtest

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

var (
	queries   = flag.Int("queries", 300, "number of generated queries")
	firstSeed = flag.Int("seed", 1, "seed of the first generated query")
)

// withGenerated creates the tables of the generator.
func withGenerated(t *testing.T) *pair {
	p, rng := newPair(t), rand.New(rand.NewPCG(1, 1))
	p.create("events", fmt.Sprintf(columns, ""), newRows(rng, 30))
	p.create("others", fmt.Sprintf(columns, ""), newRows(rng, 12))
	p.create("keyed", fmt.Sprintf(columns, " PRIMARY KEY"), newRows(rng, 8))
	p.create("nothing", fmt.Sprintf(columns, ""), nil)
	return p
}

func TestGeneratedQueries(t *testing.T) {
	p := withGenerated(t)
	var same, bothFail, weFail, theyFail int
	for seed := *firstSeed; seed < *firstSeed+*queries; seed++ {
		g := &generator{Rand: rand.New(rand.NewPCG(uint64(seed), 2))}
		query, how, eager := g.query()
		ours, ourErr := p.run(p.ours, query)
		theirs, theirErr := p.run(p.theirs, query)
		rejection, _ := errors.AsType[*pgconn.PgError](theirErr)
		switch {
		case p.ours.IsClosed():
			t.Fatalf("seed %d: %s\nthe server closed the connection: %v", seed, query, ourErr)
		case ourErr != nil && theirErr != nil:
			bothFail++
		case ourErr != nil:
			weFail++
			t.Logf("seed %d: %s\nonly we fail: %v", seed, query, ourErr)
		case theirErr != nil:
			theyFail++
			if eager || rejection == nil || !strings.HasPrefix(rejection.Code, "22") {
				t.Errorf("seed %d: %s\nonly PostgreSQL fails: %v", seed, query, theirErr)
			}
		default:
			if text := difference(ours, theirs, how); text != "" {
				t.Errorf("seed %d: %s\n%s", seed, query, text)
			} else {
				same++
			}
		}
	}
	t.Logf("%d queries: %d have the same result, %d fail on both, %d only here, %d only on PostgreSQL", *queries, same, bothFail, weFail, theyFail)
	if same < *queries*9/10 {
		t.Errorf("only %d of %d queries have the same result", same, *queries)
	}
}
