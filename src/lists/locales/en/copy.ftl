## The copy of a checked list

copy-line = line
copy-not-compared = not compared: { $columns }
copy-undecided = UNDECIDED: { $columns }
copy-no-space = a sheet cannot hold this many rows or columns: use --output with a file that ends with .csv
copy-workbook-damaged = the workbook is damaged, so the results cannot be added to it: save it again in Excel, or use --output with a file that ends with .csv
copy-loses-formatting = The copy has only the values of the sheets that were checked. Formatting, formulas and other sheets were not kept.
copy-loses-macros = The macros were not kept. To keep them, write a copy that ends with .xlsm.
copy-loses-cells = The copy has only the results, and not the cells of the list.
