### Violations of the rules between records. Each follows the person as its subject.

## Rules without exceptions

rule-link = is not named in the record of a relative
rule-spouses = has a spouse whose record says something else
rule-widowed = is married to somebody who died, or married and dead
rule-parent = is not younger than a parent
rule-two-heads = lives in a household with several heads
rule-role = is recorded as the spouse of the head, and not married to them
rule-paper = has a document from before the birth
rule-stay-twice = has the same temporary residence twice
rule-buried = is dead and belongs to a household

## Rules with exceptions

rule-kin = has a role in the household that contradicts the relation to its head, or the ages
rule-no-head = lives in a household without a head
rule-home = lives elsewhere than the head of the household
rule-births = is the mother of two children born less than nine months apart
rule-stay = has a temporary residence without a last day, or for more than two years
rule-unit = lives in a unit that was abolished or never existed
