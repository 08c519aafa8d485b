// Idle stands for any service: it takes every argument, answers over HTTP with its version, and ends
// when it is asked to. As "idle health" it is its own health check, as "idle unwell" one that does not
// pass; under the name of a program that other people's checks run it passes too. With FAIL set it says so and fails, as a broken release does. With ASK set to an address it
// asks there fifty times a second, and tells every two seconds how often it asked and how often in
// vain.
package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Programs of health checks, and work that ends by itself.
var done = map[string]bool{
	"health": true, "curl": true, "node": true, "redis-cli": true, "pg_isready": true, "chown": true,
}

func main() {
	if done[filepath.Base(os.Args[0])] || len(os.Args) > 1 && done[os.Args[1]] {
		return
	}
	if len(os.Args) == 2 && os.Args[1] == "unwell" {
		fmt.Println("no database at db:5432")
		os.Exit(1)
	}
	if why := os.Getenv("FAIL"); why != "" {
		fmt.Println("idle fails:", why)
		os.Exit(3)
	}
	end, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if address := os.Getenv("ASK"); address != "" {
		go ask(address)
	}
	server := &http.Server{Addr: ":" + value("PORT", "8080")}
	http.HandleFunc("/", func(answer http.ResponseWriter, _ *http.Request) {
		host, _ := os.Hostname()
		fmt.Fprintln(answer, value("VERSION", "1"), host)
	})
	// A user without rights or a port that is taken is no reason to end.
	go server.ListenAndServe()
	<-end.Done()
	grace, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	server.Shutdown(grace)
}

func ask(address string) {
	// A connection of its own for each request, so that every one looks the name up.
	client := http.Client{
		Timeout:   2 * time.Second,
		Transport: &http.Transport{DisableKeepAlives: true},
	}
	var asked, failed atomic.Int64
	for tick := 1; ; tick++ {
		time.Sleep(20 * time.Millisecond)
		go func() {
			asked.Add(1)
			if err := get(&client, address); err != nil {
				failed.Add(1)
				fmt.Println(err)
			}
		}()
		if tick%100 == 0 {
			fmt.Println("asked", asked.Load(), "failed", failed.Load())
		}
	}
}

// The error lists how far the request got, because a timeout has the same text for a slow name
// server, an address that is gone, and a task that is too slow.
func get(client *http.Client, address string) error {
	var lock sync.Mutex
	var steps []string
	start := time.Now()
	note := func(step ...any) {
		lock.Lock()
		defer lock.Unlock()
		steps = append(steps, fmt.Sprintf("%d ms: %v", time.Since(start).Milliseconds(), step))
	}
	traced := httptrace.WithClientTrace(context.Background(), &httptrace.ClientTrace{
		DNSDone:      func(found httptrace.DNSDoneInfo) { note("resolved", found.Addrs, found.Err) },
		ConnectStart: func(_, to string) { note("connecting", to) },
		GotConn:      func(httptrace.GotConnInfo) { note("connected") },
	})
	request, err := http.NewRequestWithContext(traced, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	answer, err := client.Do(request)
	if err != nil {
		note("failed")
		lock.Lock()
		defer lock.Unlock()
		return fmt.Errorf("%w; %s", err, strings.Join(steps, ", "))
	}
	answer.Body.Close()
	return nil
}

func value(name, otherwise string) string {
	if found := os.Getenv(name); found != "" {
		return found
	}
	return otherwise
}
