package pgwire

import (
	"testing"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
)

// FuzzStatement checks that tokens are ordered parts of the text, and that any statement can be translated or rejected.
func FuzzStatement(f *testing.F) {
	f.Add(`select "a""b", E'\x41\'', $1::numeric(10, 2), 1.5e3 from public.t /* a /* b */ */ where x = any($1); -- c`)
	f.Add("insert into `t` values (timestamp '2026-01-01', cast($2 as double precision), $a$x$a$, (1)::int[])")
	f.Fuzz(func(t *testing.T, text string) {
		end := 0
		for _, token := range pgtoken.Scan(text) {
			if token.Start < end || token.End <= token.Start || token.End > len(text) {
				t.Fatalf("%+v follows the offset %d", token, end)
			}
			end = token.End
		}
		args := []argument{parameter{oid: pgtype.Int4ArrayOID}.sample(""), parameter{}.sample("-1")}
		for _, tokens := range pgtoken.Split(text) {
			_, _ = translate(text, tokens, args)
		}
	})
}

// FuzzArgument checks that the value of a parameter cannot become syntax.
func FuzzArgument(f *testing.F) {
	oids := []uint32{
		0, pgtype.BoolOID, pgtype.Int4OID, pgtype.Int8OID, pgtype.Float8OID, pgtype.NumericOID, pgtype.TextOID, pgtype.ByteaOID,
		pgtype.DateOID, pgtype.TimeOID, pgtype.TimestamptzOID, pgtype.TextArrayOID, pgtype.Int8ArrayOID,
	}
	for i := range oids {
		for _, text := range []string{"-1", `{"a'; --",NULL}`, "{1,2}", "2026-01-01 10:00+02", `\x27`} {
			f.Add(uint8(i), uint8(pgtype.TextFormatCode), []byte(text))
		}
		f.Add(uint8(i), uint8(pgtype.BinaryFormatCode), make([]byte, 8))
	}
	f.Add(uint8(11), uint8(pgtype.BinaryFormatCode), []byte{3: 1, 11: pgtype.TextOID, 15: 1, 19: 1, 23: 1, 24: 'a'})
	m := pgtype.NewMap()
	f.Fuzz(func(t *testing.T, i, format uint8, data []byte) {
		a, err := parameter{oid: oids[int(i)%len(oids)]}.bind(m, int16(format%2), data)
		if err != nil {
			return
		}
		if _, err := parser.ParseExpr(a.literal); err != nil {
			t.Errorf("%s: %v", a.literal, err)
		}
	})
}
