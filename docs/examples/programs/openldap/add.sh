#!/bin/sh
# Adds element $2 on server $1, by creating, modifying and renaming an entry.
#
# Every fourth entry is then deleted, and the operation's outcome is unknown: the servers only have to agree about it.
set -eu
modify() { ldapmodify -xH "ldap://$1:3890" -D o=test -w secret; }
modify "$1" <<END
dn: cn=new$2,o=test
changetype: add
objectClass: device

dn: cn=new$2,o=test
changetype: modify
add: description
description: $2

dn: cn=new$2,o=test
changetype: modrdn
newrdn: cn=$2
deleteoldrdn: 1
END
if [ $(($2 % 4)) = 0 ]; then
    sleep 0.2
    printf 'dn: cn=%s,o=test\nchangetype: delete\n' "$2" | modify "$1"
    exit 1
fi
