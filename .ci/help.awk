# Prints the groups and targets of a Makefile for `make help`, wrapped at 80 columns.

function wrap(label, text,    words, count, i, line) {
    count = split(text, words, " ")
    line = sprintf("  %-13s %s", label, words[1])
    for (i = 2; i <= count; i++) {
        if (length(line " " words[i]) > 80) {
            print line
            line = sprintf("%15s", "")
        }
        line = line " " words[i]
    }
    print line
}

BEGIN { print "Usage: " command "[TARGET] [VARIABLE=VALUE...]" }

/^##@ / { print "\n" substr($0, 5) ":" }

/^[a-z0-9-]+:.* ## / {
    has_example = split(substr($0, index($0, " ## ") + 4), parts, " Example: ") > 1
    target = substr($0, 1, index($0, ":") - 1)
    wrap(target, parts[1])
    if (has_example) wrap("", "Example: " command target " " parts[2])
}
