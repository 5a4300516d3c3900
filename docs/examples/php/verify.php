<?php
// Verifies a person with PHP alone.
//
//     php verify.php 127.0.0.1:7001 dancu-dev/certs/clients/agency-dancu-dev 001190987654

[, $address, $folder, $personalId] = $argv;
$question = [
    'context' => ['purpose' => 'know-your-customer', 'legal_basis' => 'law', 'procedure_code' => '2.002341'],
    'subject' => [
        'key' => ['personal_id' => $personalId],
        'claims' => [
            ['attribute' => 'full_name', 'text' => 'Nguyễn Thị Thúy'],
            ['attribute' => 'birth_date', 'date' => '1990-05-17'],
        ],
    ],
];
$call = stream_context_create([
    'ssl' => ['cafile' => "$folder/authority.pem", 'local_cert' => "$folder/holder.pem", 'local_pk' => "$folder/holder.key"],
    'http' => [
        'method' => 'POST',
        'header' => 'Content-Type: application/json',
        'content' => json_encode($question),
        'timeout' => 10,
        'ignore_errors' => true, // an error is JSON too
    ],
]);
$text = file_get_contents("https://$address/dancu.registry.v1.Verification/Verify", false, $call);
$answer = json_decode($text ?: exit(1), true);
if (isset($answer['code'])) {
    fwrite(STDERR, "{$answer['code']}: {$answer['message']}\n");
    exit(1);
}
echo 'verdicts: ', implode(' ', array_column($answer['verdicts'], 'verdict')), "\n";
echo 'outcome: ', $answer['outcome'], "\n";
