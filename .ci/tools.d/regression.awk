# Compares two transcripts of regression.sh, PostgreSQL's first. Prints how many statements agree, and writes the others to NAME.diff.

function agrees(expected, actual,    lines, count, n, line) {
    if (expected == actual) return 1
    if (tolower(expected) ~ /order[ \n]+by/) return 0
    # Without ORDER BY, the rows may come in any order.
    for (n = split(expected, lines, "\n"); n > 0; n--) count[lines[n]]++
    for (n = split(actual, lines, "\n"); n > 0; n--) count[lines[n]]--
    for (line in count) if (count[line] != 0) return 0
    return 1
}

FNR == 1 { side++; text = "" }
/^psql:[^ ]* (NOTICE|INFO|WARNING|DEBUG): / { next }
!/^Time: [0-9.]+ ms/ {
    if (text == "") first = $0
    text = text $0 "\n"
    next
}
{
    # A statement is known by its first line, because \gexec can send different numbers of them.
    key = first SUBSEP (++seen[side, first])
    answers[side, key] = text
    if (side == 1 && text !~ /(^|\n)psql:[^ ]* (ERROR|error): /) counted[++all] = key
    text = ""
}
END {
    for (n = 1; n <= all; n++) {
        if (agrees(answers[1, counted[n]], answers[2, counted[n]])) same++
        else printf "== PostgreSQL\n%s== Sextant\n%s", answers[1, counted[n]], answers[2, counted[n]] > (name ".diff")
    }
    print name, same + 0, "of", all + 0
}
