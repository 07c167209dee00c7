// Ledger counts deposits. Each has an ID, so that a client can retry it safely.
package main

import (
	"bytes"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

var (
	dir = flag.String("dir", ".", "the data directory")
	bug = flag.Bool("bug", false, "forget the IDs of deposits at a restart")
)

type ledger struct {
	mu      sync.Mutex
	journal *os.File // one ID on each line
	seen    map[string]bool
	balance int
}

// A failed write or sync leaves the journal in an unknown state, so the service stops.
func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// open copies the journal to a new file: after a failed sync, the old one can show lines that are not on disk.
func open() *ledger {
	path := filepath.Join(*dir, "journal")
	data, err := os.ReadFile(path)
	if !os.IsNotExist(err) {
		must(err)
	}
	data = data[:bytes.LastIndexByte(data, '\n')+1] // A power loss may have torn the last line.

	must(os.WriteFile(path+".new", data, 0o644))
	journal, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_APPEND, 0)
	must(err)
	must(journal.Sync())
	must(os.Rename(path+".new", path))
	parent, err := os.Open(*dir)
	must(err)
	defer parent.Close()
	must(parent.Sync())

	l := &ledger{journal: journal, seen: map[string]bool{}}
	for _, id := range strings.Fields(string(data)) {
		l.balance++
		l.seen[id] = !*bug
	}
	return l
}

// POST /?id=ID deposits one unit. Every request returns the balance.
func (l *ledger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if id := r.FormValue("id"); r.Method == http.MethodPost && !l.seen[id] {
		_, err := fmt.Fprintln(l.journal, id)
		must(err)
		must(l.journal.Sync())
		l.seen[id] = true
		l.balance++
	}
	fmt.Fprint(w, l.balance)
}

func main() {
	flag.Parse()
	l := open()
	listener, err := net.Listen("tcp", ":8080")
	must(err)
	log.Print("listening")
	log.Fatal(http.Serve(listener, l))
}
