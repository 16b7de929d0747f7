package lint

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// lockCheckExempt lists the packages that may hold a mutex across a blocking call. None of their
// code runs inside a broker or in simulated time.
var lockCheckExempt = []string{"cmd", "internal/client/admin", "internal/client/clikit", "tests", "tools", "bench", "sim/internal/engine", "sim/internal/explore", "sim/host", "sim/internal/mutant", "sim/internal/selftest", "streams"}

// Locks finds blocking operations that run while a sync.Mutex, RWMutex or Once is held. These are
// calls to the clock, network or disk interfaces, and channel receives. They block every other user
// of the mutex. In a testing/synctest bubble they deadlock, because time does not advance while a
// goroutine waits for a mutex. Use internal/base/longlock where a lock must be held across such a call.
//
// The check follows calls to the repository's functions. It does not follow function values, or a
// mutex that one function locks and another unlocks.
func Locks(s *Source) (findings []Finding) {
	w := newWaits(s)
	for _, pkg := range s.Packages {
		if within(relPath(pkg.Path), lockCheckExempt...) {
			continue
		}
		l := locks{source: s, info: pkg.Info, waits: w}
		for _, file := range pkg.Files {
			ast.Inspect(file, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.FuncDecl:
					if n.Body != nil {
						l.list(n.Body.List, nil)
					}
				case *ast.FuncLit:
					l.list(n.Body.List, nil)
				}
				return true
			})
		}
		findings = append(findings, l.findings...)
	}
	return findings
}

// locks analyzes the functions of a package statement by statement. Each held parameter lists the
// locked mutexes by their source expression, and is never modified in place.
type locks struct {
	source   *Source
	info     *types.Info
	waits    *waits
	findings []Finding
}

// exitState describes how a piece of code ends: the mutexes that it holds, or that it jumps away
// before its end.
type exitState struct {
	held  []string
	jumps bool
}

// list analyzes a list of statements.
func (l *locks) list(stmts []ast.Stmt, held []string) exitState {
	for _, stmt := range stmts {
		w := l.stmt(stmt, held)
		if w.jumps {
			return w
		}
		held = w.held
	}
	return exitState{held: held}
}

func (l *locks) stmt(stmt ast.Stmt, held []string) exitState {
	switch stmt := stmt.(type) {
	case nil:
		return exitState{held: held}
	case *ast.BlockStmt:
		return l.list(stmt.List, held)
	case *ast.LabeledStmt:
		return l.stmt(stmt.Stmt, held)
	case *ast.BranchStmt:
		return exitState{jumps: true}
	case *ast.ReturnStmt:
		l.inspect(stmt, held)
		return exitState{jumps: true}
	case *ast.DeferStmt:
		if _, method := mutexCall(l.info, stmt.Call); method == "" { // a deferred unlock runs only at the end
			l.inspect(stmt.Call, held)
		}
		return exitState{held: held}
	case *ast.IfStmt:
		held = l.stmt(stmt.Init, held).held
		l.inspect(stmt.Cond, held)
		return either(l.list(stmt.Body.List, held), l.stmt(stmt.Else, held))
	case *ast.ForStmt:
		held = l.stmt(stmt.Init, held).held
		if stmt.Cond != nil {
			l.inspect(stmt.Cond, held)
		}
		l.stmt(stmt.Post, held)
		l.list(stmt.Body.List, held)
		return exitState{held: held} // assume that an iteration leaves the same mutexes locked
	case *ast.RangeStmt:
		l.inspect(stmt.X, held)
		l.list(stmt.Body.List, held)
		return exitState{held: held}
	case *ast.SwitchStmt:
		held = l.stmt(stmt.Init, held).held
		if stmt.Tag != nil {
			l.inspect(stmt.Tag, held)
		}
		return l.clauses(stmt.Body, held)
	case *ast.TypeSwitchStmt:
		return l.clauses(stmt.Body, held)
	case *ast.SelectStmt:
		l.report(stmt, held, waitOf(l.info, stmt))
		return l.clauses(stmt.Body, held)
	case *ast.ExprStmt:
		if call, ok := stmt.X.(*ast.CallExpr); ok {
			switch mutex, method := mutexCall(l.info, call); {
			case strings.HasSuffix(method, "Unlock"):
				return exitState{held: slices.DeleteFunc(slices.Clone(held), func(h string) bool { return h == mutex })}
			case method != "":
				return exitState{held: append(slices.Clip(held), mutex)}
			}
		}
	}
	l.inspect(stmt, held)
	return exitState{held: held}
}

// clauses analyzes the clauses of a switch or select statement.
func (l *locks) clauses(body *ast.BlockStmt, held []string) exitState {
	end := exitState{jumps: true}
	whole := false // some clause always runs
	for _, clause := range body.List {
		var stmts []ast.Stmt
		switch clause := clause.(type) {
		case *ast.CaseClause:
			for _, e := range clause.List {
				l.inspect(e, held)
			}
			stmts, whole = clause.Body, whole || clause.List == nil
		case *ast.CommClause:
			stmts, whole = clause.Body, true
		}
		w := l.list(stmts, held)
		if n := len(stmts); n > 0 {
			if leap, ok := stmts[n-1].(*ast.BranchStmt); ok && leap.Tok == token.BREAK && leap.Label == nil {
				w = l.list(stmts[:n-1], held)
			}
		}
		end = either(end, w)
	}
	if !whole {
		end = either(end, exitState{held: held})
	}
	return end
}

// either merges the exit states of two branches.
func either(a, b exitState) exitState {
	switch {
	case a.jumps:
		return b
	case b.jumps:
		return a
	}
	both := slices.Concat(a.held, b.held)
	slices.Sort(both)
	return exitState{held: slices.Compact(both)}
}

// mutexCall returns the mutex that a call locks or unlocks, and the method's name. For any other
// call, method is empty.
func mutexCall(info *types.Info, call *ast.CallExpr) (mutex, method string) {
	f := named(info, call.Fun)
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if f == nil || !ok || f.Pkg() == nil || f.Pkg().Path() != "sync" || !strings.HasSuffix(f.Name(), "ock") {
		return "", ""
	}
	return types.ExprString(selector.X), f.Name()
}

// inspect finds the blocking operations in a node.
func (l *locks) inspect(n ast.Node, held []string) {
	runs(l.info, n, func(n ast.Node) {
		l.report(n, held, waitOf(l.info, n))
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return
		}
		l.report(n, held, l.waits.wait(l.waits.callees(named(l.info, call.Fun))))
		once := onceCall(l.info, call)
		if once == nil {
			return
		}
		held := append(slices.Clip(held), types.ExprString(call.Fun.(*ast.SelectorExpr).X))
		if literal, ok := once.(*ast.FuncLit); ok {
			l.list(literal.Body.List, held)
			return
		}
		l.report(once, held, l.waits.wait(l.waits.callees(named(l.info, once))))
	})
}

// report adds a finding if wait is not empty and a mutex is held.
func (l *locks) report(n ast.Node, held []string, wait string) {
	if wait != "" && len(held) > 0 {
		l.findings = append(l.findings, l.source.finding(n, "holds %s while it may wait for %s", strings.Join(held, " and "), wait))
	}
}
