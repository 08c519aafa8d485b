// Package slogor stands in for the package that colors lego's log, which not every Go proxy has.
// cloudlet asks lego for a plain log, so this code does not run.
package slogor

import (
	"io"
	"log/slog"
)

type OptionFn func()

func SetLevel(slog.Leveler) OptionFn { return nil }
func SetTimeFormat(string) OptionFn  { return nil }
func DisableColor() OptionFn         { return nil }

func NewHandler(out io.Writer, _ ...OptionFn) slog.Handler { return slog.NewTextHandler(out, nil) }
