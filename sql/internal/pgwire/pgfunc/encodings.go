package pgfunc

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

func defineEncodings(l Library) {
	l.Define("md5($) text; text bytea", of1(func(s string) string {
		sum := md5.Sum([]byte(s))
		return hex.EncodeToString(sum[:])
	}))
	l.Define("to_hex(int4) text", of1(func(n int64) string { return strconv.FormatUint(uint64(uint32(n)), 16) }))
	l.Define("to_hex(int8) text", of1(func(n int64) string { return strconv.FormatUint(uint64(n), 16) }))
	l.Define("encode(bytea, text) text", of2(encode))
	l.Define("decode(text, text) bytea", of2(decode))
	l.Define("quote_ident(text) text", of1(QuoteName))
	l.Define("quote_literal(text) text", of1(quoteLiteral))
	l.Define("parse_ident(text) text[]", of1(func(s string) []any {
		tokens, names := pgtoken.Scan(s), []any{}
		require(len(tokens)%2 == 1, "the string is not a valid identifier")
		for i := 0; i < len(tokens); i += 2 {
			require(tokens[i].IsName() && (i == 0 || tokens[i-1].Is(".")), "the string is not a valid identifier")
			names = append(names, tokens[i].Text)
		}
		return names
	}))
	l.Define("? format(text) text", format)
	l.Define("? format(text, any...) text", format)
}

func encode(data, encoding string) string {
	const lineBytes = 57
	checkSize(2 * int64(len(data)))
	if encoding == "hex" {
		return hex.EncodeToString([]byte(data))
	}
	require(encoding == "base64", "the encoding must be hex or base64")
	var out []byte
	for line := range slices.Chunk([]byte(data), lineBytes) {
		out = base64.StdEncoding.AppendEncode(out, line)
		if len(line) == lineBytes {
			out = append(out, '\n')
		}
	}
	return string(out)
}

func decode(text, encoding string) string {
	require(encoding == "hex" || encoding == "base64", "the encoding must be hex or base64")
	parse := hex.DecodeString
	if encoding == "base64" {
		parse = base64.StdEncoding.DecodeString
	}
	data, err := parse(text)
	require(err == nil, "the text is not valid "+encoding)
	return string(data)
}

// QuoteName returns a name as a statement must write it.
func QuoteName(name string) string {
	const keywords = " bigint boolean char check column create default decimal exists extract float int integer interval numeric position primary " +
		"real row time timestamp to unique user values varchar "
	plain := strings.Trim(name, "abcdefghijklmnopqrstuvwxyz_0123456789") == "" && name != "" && name[0] > '9'
	if plain && !pgsyntax.IsReserved(name) && !strings.Contains(keywords, " "+name+" ") {
		return name
	}
	checkSize(2 * int64(len(name)))
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

func quoteLiteral(s string) string {
	checkSize(2 * int64(len(s)))
	if strings.Contains(s, `\`) {
		return "E" + pgtoken.Quote(strings.ReplaceAll(s, `\`, `\\`))
	}
	return pgtoken.Quote(s)
}

var formatSpecifier = regexp.MustCompile(`(?s)%(?:(\d{1,4})\$)?(-?)(\d{0,4})(.?)`)

func format(c *Call, a []any) any {
	if a[0] == nil {
		return nil
	}
	position, size := 0, int64(0)
	return formatSpecifier.ReplaceAllStringFunc(a[0].(string), func(specifier string) string {
		if specifier == "%%" {
			return "%"
		}
		parts := formatSpecifier.FindStringSubmatch(specifier)
		position++
		if parts[1] != "" {
			position, _ = strconv.Atoi(parts[1])
		}
		require(position >= 1 && position < len(a), "too few arguments for format()")
		text := joined(c.Env, a[position:position+1], func(int) pg.Type { return c.Args[position] }, "")
		switch null := a[position] == nil; {
		case parts[4] == "L" && null:
			text = "NULL"
		case parts[4] == "L":
			text = quoteLiteral(text)
		case parts[4] == "I":
			require(!null, "null values cannot be formatted as an SQL identifier")
			text = QuoteName(text)
		default:
			require(parts[4] == "s", "the type of a format specifier must be s, I or L")
		}
		width, _ := strconv.ParseInt(parts[3], 10, 64)
		size += int64(len(text)) + width
		checkSize(size)
		if parts[2] == "-" {
			return text + repeat(" ", width-length(text))
		}
		return repeat(" ", width-length(text)) + text
	})
}
